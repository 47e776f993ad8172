for (const block of document.querySelectorAll("pre.command")) {
	const code = block.firstElementChild;
	const button = block.querySelector("button") ?? block.appendChild(document.createElement("button"));
	button.type = "button";
	button.ariaLabel = "Copy";
	button.addEventListener("click", () => {
		getSelection().selectAllChildren(code);
		button.ariaLabel = document.execCommand("copy") ? "Copied" : "Selected";
		setTimeout(() => { button.ariaLabel = "Copy"; }, 2000);
	});
}
