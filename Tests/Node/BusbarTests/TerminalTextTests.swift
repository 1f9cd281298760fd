import Backups
import EventModel
import NodeSettings
import Testing

@testable import NodeSupport
@testable import busbar

@Suite struct TerminalTextTests {
    /// Taken from Unicode's properties, not from the ranges under test.
    private static let controls = (UInt32(0)...0xFFFF).compactMap { Unicode.Scalar($0) }.filter {
        $0.properties.isBidiControl
            || [.control, .lineSeparator, .paragraphSeparator].contains($0.properties.generalCategory)
    }
    private let text = "\\" + String(String.UnicodeScalarView(controls)) + "\r\n\u{301}"

    private func isSafe(_ text: some StringProtocol) -> Bool {
        Set(text.unicodeScalars).isDisjoint(with: Self.controls)
    }

    @Test func aSubscriberIsShownByItsName() {
        let arn = "arn:aws:events:us-east-1:111111111111:subscriber/ledger/\(String(repeating: "a", count: 25))"
        #expect(ShortText.name(arn, in: "111111111111") == "ledger")
        #expect(ShortText.name(arn, in: "222222222222") == "111111111111:ledger")
    }

    @Test func onlyControlsAreEscaped() {
        #expect(isSafe(TerminalText.escaped(text)) && isSafe(ShortText.cut(text, to: .max)))
        #expect(TerminalText.escaped("a\u{1B}[2J\n\u{202E}") == #"a\u001b[2J\n\u202e"#)
        let plain = "Größe 日本 שלום 👩\u{200D}💻 \\n"
        #expect(TerminalText.escaped(plain) == plain)
    }

    @Test func anErrorHasOnlyItsOwnLineBreaksAndNoneWhenQuoted() {
        let items = ["a\nb", "c"]
        let errors: [any Error] = [
            PromotionFailure(obstacles: items), ConfigurationFile.Invalid(file: "f", problems: items),
        ]
        for error in errors {
            let lines = TerminalText.lines(TerminalText.shown(error, message: ""))
            #expect(Array(lines.dropFirst().prefix(2)) == [#"  - a\nb"#, "  - c"])
            #expect(TerminalText.escaped("\(error)").contains(#": a\nb; c"#))
        }
        #expect(TerminalText.shown(CancellationError(), message: "a\nb") == #"a\nb"#)
    }

    @Test func jsonKeepsItsValue() throws {
        let value = JSONValue.string(text)
        for line in [TerminalText.escaped(value.text), TailCommand.line("\t\r\n" + value.text)] {
            #expect(isSafe(line))
            #expect(try JSONValue(parsing: Array(line.utf8)) == value)
        }
    }

    @Test func aLogRecordIsOneSafeLine() {
        for format in NodeConfiguration.LogFormat.allCases {
            var configuration = NodeConfiguration()
            configuration.logFormat = format
            let line = LogOutput(LogSettings(configuration)).line("t", "info", text, [("a", text), ("b", "\u{9B}")])
            #expect(isSafe(line.dropLast()))
        }
    }
}
