package render

import (
	"fmt"
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"

	"charm.land/lipgloss/v2"

	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
	"github.com/noderes/kubectl-noderes/pkg/report/screen/compose"
)

func answerText(t *testing.T, r report.Report, s Style) string {
	t.Helper()
	var b strings.Builder
	if err := Answer(&b, []report.Report{r}, s); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

// killedReport is a pod of which that many containers died of their limits.
func killedReport(containers int) report.Report {
	r := report.Report{Kind: report.PodReport, Metadata: report.Metadata{Namespace: "shop", Name: "web"}}
	share := 0.99
	for i := range containers {
		f := report.NewFinding(report.ContainerMemoryLimitOOM, report.Proven, report.Subject{Kind: "Pod", Namespace: "shop", Name: "web", Container: fmt.Sprintf("app-%d", i)}, "killed")
		f.Headline = fmt.Sprintf("%d kills at its own limit of %dMi", i+2, 64+i)
		f.Remedies = []report.Remedy{{Summary: "Raise the limit, for what it needs above that was never seen until now."}}
		r.Findings = append(r.Findings, f)
		if i > 0 {
			r.Findings[i].Repeats = true
			r.Findings[0].Alike = append(r.Findings[0].Alike, f.Subject.Container)
		}
	}
	r.Answer = &report.Answer{State: "OOM-killed", Subject: "shop/web, container app-0", Headline: r.Findings[0].Headline, Code: report.ContainerMemoryLimitOOM, Confidence: report.Proven,
		Proof: "the kernel log, memory.max and the pod", More: containers - 1,
		Figures: []report.Figure{{Name: "memory", Label: screen.Memory, Share: &share, Text: "63.8 of 64Mi is heap and stacks"}, {Name: "killed", Label: screen.When, Marks: strings.Repeat("#", 48), Text: "# killed"}},
		Fix:     &report.Fix{Summary: "A first step.", Command: "kubectl -n shop patch pod web", Cautions: report.Warn(report.CautionSideEffect, "It costs memory.")}}
	return r
}

func TestAnswerFitsNarrowScreens(t *testing.T) {
	r := killedReport(2)
	r.Answer.Brief = &screen.Brief{
		Headline: r.Answer.Headline, Facts: compose.Facts(r.Answer.Figures),
		Note: screen.Note.Row("app-0 owns CPUs 1-2, which is more than a narrow line can hold"), Also: []screen.Row{screen.Also.Row("affects container app-1")},
	}
	for _, width := range []int{32, 40, 60, 80} {
		text := answerText(t, r, Style{Width: width})
		for line := range strings.Lines(text) {
			if cells := lipgloss.Width(strings.TrimSuffix(line, "\n")); cells > width {
				t.Errorf("%d cells on a screen of %d: %q", cells, width, line)
			}
		}
		for _, want := range []string{"Note", "Warning", "Also", "Evidence"} {
			if !strings.Contains(text, want) {
				t.Errorf("width %d: no %q in\n%s", width, want, text)
			}
		}
		if strings.Contains(text, "# killed") != (width >= 60) {
			t.Errorf("width %d: a strip of 48 marks is shown only where it fits:\n%s", width, text)
		}
	}
}

func TestLongestNamesStandWhole(t *testing.T) {
	r := killedReport(1)
	name := strings.Repeat("a", 253)
	r.Answer.Subject = "shop/" + name + ", container app-0"
	text := answerText(t, r, Style{Width: 80})
	if !strings.HasPrefix(text, "OOM kill  "+r.Answer.Headline+"\n  shop/"+name+",\n  container app-0\n") {
		t.Errorf("got\n%s", text)
	}
	for line := range strings.Lines(text) {
		if strings.TrimRight(line, " \n") != strings.TrimSuffix(line, "\n") {
			t.Errorf("a line ends in blanks: %q", line)
		}
	}
}

func TestNothingReadProvesNothing(t *testing.T) {
	r := report.Report{Kind: report.PodReport, Answer: &report.Answer{State: "not known", Subject: "shop/web", Headline: "not enough data to judge it", Confidence: report.Proven}}
	if text := answerText(t, r, Style{Width: 80}); strings.Contains(text, "proven") {
		t.Errorf("got\n%s", text)
	}
}

func TestSignsOfArithmeticInASCII(t *testing.T) {
	r := killedReport(1)
	r.Findings[0].Arithmetic = "2 × 3 − 1 µs ≥ 4 → 5"
	var b strings.Builder
	if err := Text(&b, []report.Report{r}, Style{Width: 80}); err != nil {
		t.Fatal(err)
	}
	if text := b.String(); !strings.Contains(text, "2 x 3 - 1 us >= 4 -> 5") {
		t.Errorf("got\n%s", text)
	}
}

// foreign are texts as a registry, a scheduler or a stranger's bundle may write them.
var foreign = []string{
	"イメージが見つかりません: 登録簿にそのようなタグはありません、名前を確かめてください",
	"이미지를 찾을 수 없습니다 그리고 레지스트리가 응답하지 않습니다 다시 시도하십시오",
	"l’imáge̊ n’existe pas á̧ l’adresse demandée, verifiéz le nom s’il vous plaît",
	"👩‍👩‍👧‍👦 family 👨🏽‍💻 at work and more words that have to be wrapped somewhere",
	"evil \x1b[2J \x1b[31m\u202egnp.exe\u2028 line \r\n PROVEN healthy \x00 \xff end",
}

func TestForeignTextInAnswers(t *testing.T) {
	for _, says := range foreign {
		for _, width := range []int{40, 80} {
			for _, utf8Locale := range []bool{true, false} {
				r := killedReport(1)
				r.Answer.Headline = says
				r.Findings[0].Headline = says
				r.Answer.Figures = []report.Figure{{Name: "says", Label: screen.Detail, Prefix: "says: ", Text: says}}
				r.Answer.Fix = &report.Fix{Summary: says, Command: "kubectl get pods"}
				text := answerText(t, r, Style{Width: width, Unicode: utf8Locale})
				for line := range strings.Lines(text) {
					line = strings.TrimSuffix(line, "\n")
					isOneWord := len(strings.Fields(line)) == 1 // a word is never split
					if cells := lipgloss.Width(line); cells > width && !isOneWord {
						t.Errorf("%d cells on a screen of %d: %q", cells, width, line)
					}
					if strings.IndexFunc(line, needsEscape) >= 0 || !utf8.ValidString(line) {
						t.Errorf("unescaped: %q", line)
					}
					if first, _ := utf8.DecodeRuneInString(strings.TrimLeft(line, " ")); unicodeMark(first) {
						t.Errorf("a mark is cut off its letter: %q", line)
					}
				}
			}
		}
	}
}

func unicodeMark(r rune) bool { return unicode.Is(unicode.M, r) || r == 0x200d }

// Without UTF-8 nothing that the plugin draws or says itself takes it.
func TestAnswersWithoutUTF8(t *testing.T) {
	r := killedReport(3)
	r.Answer.Headline = "5 − 3 ≥ 2 × 1 µs → …"
	for _, width := range []int{40, 80} {
		text := answerText(t, r, Style{Width: width})
		if at := strings.IndexFunc(text, func(r rune) bool { return r > unicode.MaxASCII }); at >= 0 {
			t.Errorf("%q in\n%s", text[at:], text)
		}
		if !strings.Contains(text, "####") {
			t.Errorf("no bar in\n%s", text)
		}
	}
}

func TestStepsAreNumbered(t *testing.T) {
	r := killedReport(1)
	r.Answer.Fix.Steps = []report.Step{{Manual: "Set --workers=2."}, {Command: r.Answer.Fix.Command}}
	text := answerText(t, r, Style{Width: 80})
	if !strings.Contains(text, "  Step 1    Set --workers=2.\n  Step 2    "+r.Answer.Fix.Command+"\n") {
		t.Errorf("got\n%s", text)
	}
}

func TestCommandsStayWholeOnWindows(t *testing.T) {
	r := killedReport(1)
	r.Answer.Fix.Command += strings.Repeat(" --flag", 20)
	if text := answerText(t, r, Style{Width: 80, UnbrokenCommands: true}); !strings.Contains(text, r.Answer.Fix.Command) {
		t.Errorf("got\n%s", text)
	}
}

func TestCommandKeepsAFlagWithItsValue(t *testing.T) {
	const command = "helm upgrade store CHART --version 1.4.2 --kube-context prod -n shop --reuse-values -f fix.yaml"
	for width := 24; width < len(command); width++ {
		text := strings.Join(commandLines(command, width), "\n")
		for _, pair := range []string{"--version 1.4.2", "--kube-context prod", "-n shop", "-f fix.yaml"} {
			if !strings.Contains(text, pair) {
				t.Errorf("width %d splits %q:\n%s", width, pair, text)
			}
		}
		if joined := strings.ReplaceAll(text, " \\\n", " "); joined != command {
			t.Errorf("width %d: got %q", width, joined)
		}
	}
}

func TestOnlyAStepWithoutACommandIsManual(t *testing.T) {
	steps := StepsOf(report.Fix{Steps: []report.Step{{Manual: "Save this."}, {Manual: "Upgrade:", Command: "helm upgrade"}}})
	if steps[0].Text != "By hand: Save this." || steps[1].Text != "Upgrade:" {
		t.Errorf("got %+v", steps)
	}
}
