import AWSWire
import Assembly
import EventModel
import HTTPTargets
import SansIO
import Testing

@testable import EventsAPI

/// Most entries of PutEvents are read without a tree of their members. They must be the same as with one.
@Suite struct EntryReaderTests {
    private static let texts = [
        #""shop""#, #""{\"a\":[1,\"\u00e4\"]}""#, #""Käse\n\/""#, #""\ud83d\ude00 \ud800 \udc00x""#, "\"\"", "null",
        "7",
    ]
    private static let members = [
        ("Source", texts), ("DetailType", texts), ("Detail\\u0054ype", texts), ("Detail", texts),
        ("Resources", ["[]", #"["r","\u0041"]"#, #"["r",null]"#, #""r""#]),
        ("EventBusName", [#""orders""#, #""arn:aws:events:us-east-1:111122223333:event-bus/x""#, #""a b""#, "\"\""]),
        ("TraceHeader", [#""Root=1-5759e988-bd862e3fe1be46a994272793""#, "\"\""]), ("Time", ["1.5"]),
    ]

    private static func body(using generator: inout SeededGenerator) -> String {
        var entries: [String] = []
        for _ in 0..<Int.random(in: 0...3, using: &generator) {
            var entry: [String] = []
            for _ in 0..<Int.random(in: 0...5, using: &generator) {
                let (name, values) = members[Int.random(in: 0..<members.count, using: &generator)]
                entry.append("\"\(name)\": " + values[Int.random(in: 0..<values.count, using: &generator)])
            }
            entries.append("{" + entry.joined(separator: ",") + "}")
        }
        return "{\"Entries\":[" + entries.joined(separator: ", ") + "]}"
    }

    @Test func entriesAreTheSameAsWithATree() throws {
        let seed = UInt64.random(in: 0...(.max))
        print("seed \(seed)")
        var generator = SeededGenerator(seed: seed)
        let scene = APIScene()
        let service = EventService(
            router: scene.router,
            archives: scene.parts.archives,
            replays: scene.parts.replays,
            endpoints: scene.parts.outbound.endpoints,
            partners: scene.parts.partners
        )
        var count = 0
        for _ in 0..<5_000 {
            let body = Self.body(using: &generator)
            guard let entries = EntryReader.entries(in: Array(body.utf8), limit: 2) else { continue }
            count += 1
            let call = APICall(
                caller: .root(of: scene.accounts[0]),
                region: scene.region,
                requestID: "",
                now: .zero,
                input: try #require(try JSONValue(parsing: body).object),
                endpoint: "",
                work: WorkBudget()
            )
            #expect(try service.readEntries(call) == entries, "\(body)")
        }
        #expect(count > 100)
    }

    @Test(arguments: [
        "", "{}", "[]", #"{"Entries":[]}"#, #"{"Entries":[{}],"EndpointId":"a.b"}"#,
        #"{"Entries":[{}],"Entries":[{}]}"#,
        #"{"Entries":[{},1]}"#, #"{"Entries":[{},{},{}]}"#, #"{"Entries":[{}]} x"#, #"{"Entries":[{"Source":"s"}"#,
    ])
    func otherBodiesAreLeftToTheTree(body: String) {
        #expect(EntryReader.entries(in: Array(body.utf8), limit: 2) == nil)
    }
}
