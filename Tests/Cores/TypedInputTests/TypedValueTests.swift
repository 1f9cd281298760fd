import EventModel
import Testing
import TypedInput

@Suite struct TypedValueTests {
    @Test(
        arguments: [
            ("0", .number(0)), (" +1_000\n", .number(1_000)), ("-7", .number(-7)), ("0x1F", .number(31)),
            ("0o17", .number(15)), ("0b11", .number(3)), ("9223372036854775807", .number(.max)),
            ("9223372036854775808", .tooLarge), (String(repeating: "9", count: 5_000), .tooLarge),
            ("010", .misspelt("without the zero at its beginning: 10")),
            ("1:30", .misspelt("without a colon, as one number such as 90")),
            ("1,000,000", .misspelt("without separators: 1000000")),
            ("1" + String(repeating: ":00", count: 11), .unreadable), ("1,5", .unreadable), ("1e3", .unreadable),
            ("30s", .unreadable), ("", .unreadable), ("-", .unreadable), ("_1", .unreadable), ("0x", .unreadable),
            ("0x-1", .unreadable), ("1:", .unreadable), ("١", .unreadable),
        ] as [(String, TypedNumber)]
    )
    func numbers(text: String, expected: TypedNumber) { #expect(TypedNumber(text, in: .yaml) == expected) }

    @Test func aCommandTakesALeadingZeroForNothing() throws { #expect(try TypedNumber.parse("010") == 10) }

    @Test(arguments: ["4444-5555-6666", "4444 5555 6666", "444455556666\r", "\u{A0}444455556666"])
    func anAccountWithSeparatorsGetsItsSpelling(text: String) {
        let failure = #expect(throws: InputFailure.self) { try TypedAccount.parse(text) }
        #expect(failure?.description.hasSuffix(": write 444455556666.") == true)
    }

    @Test func organizations() {
        #expect(TypedOrganization("o-acme")?.path == "o-acme/")
        #expect(TypedOrganization("o-acme/r-1/ou-2/")?.names == ["o-acme", "r-1", "ou-2"])
        #expect(TypedOrganization("o-a.b")?.isPlain == false)
        for text in ["acme", "o-", "o-a//b", "o-a*", "o-a ", "o-é", "/o-a"] { #expect(TypedOrganization(text) == nil) }
    }

    @Test func queues() {
        let arn = "arn:aws:sqs:eu-west-1:111122223333:q"
        let urls = ["http://[::1]:8080/111122223333/q", "https://sqs.eu-west-1.amazonaws.com/111122223333/q/"]
        for text in ["q", arn] + urls { #expect(TypedQueue(text).mayBe(arn), "\(text)") }
        for text in ["r", "http://h/444455556666/q", "https://sqs.us-east-1.amazonaws.com/111122223333/q", "x/q"] {
            #expect(!TypedQueue(text).mayBe(arn), "\(text)")
        }
        #expect(urls.allSatisfy { TypedQueue($0).arn(defaultRegion: "eu-west-1") == arn })
        #expect(TypedQueue("kept:bus/default").mayBe("arn:aws:sqs:eu-west-1:111122223333:kept:bus/default"))
    }
}
