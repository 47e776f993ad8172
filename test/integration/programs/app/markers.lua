-- Leaves an empty file in /scratch for each of arg[1] messages, so that none is handled twice.
for id = 1, tonumber(arg[1]) do
  assert(io.open(("/scratch/%08d-%s"):format(id, ("m"):rep(200)), "w")):close()
  if id % 2000 == 0 then os.execute("sleep 1") end
end
print("steady")
io.flush()
os.execute("sleep infinity")
