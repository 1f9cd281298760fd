import EventModel
import MemoryPorts
import Queues
import SansIO
import StorePorts
import Testing

@testable import Router
@testable import RouterTestSupport

/// The messages of rules follow the rules of SendMessage.
@Suite struct QueueEntranceTests {
    private let scene = RouterScene()

    private func transformer(_ template: JSONValue) -> JSONObject {
        ["InputTransformer": .object(["InputPathsMap": .object(["t": "$.detail.t"]), "InputTemplate": template])]
    }

    private func route(to targets: [(String, JSONObject)]) {
        scene.putRule("r", pattern: #"{"source":["shop"]}"#, on: scene.bus(), targets: targets)
    }

    @Test func validCharactersAreThoseOfXML() {
        for value in Array(0...0x100) + [0xD7FF, 0xE000, 0xFFFD, 0xFFFE, 0xFFFF, 0x1_0000, 0x10_FFFF] {
            let isValid = value < 0x20 ? [9, 10, 13].contains(value) : value != 0xFFFE && value != 0xFFFF
            let character = Unicode.Scalar(value).map(String.init) ?? ""
            for length in [17, 70] {
                let wrong = (0...length).filter { place in
                    let (before, after) = (
                        String(repeating: "a", count: place), String(repeating: "b", count: length - place)
                    )
                    return MessageCharacters.areValid(in: before + character + after) != isValid
                }
                #expect(wrong == [], "\(value) among \(length) letters")
            }
        }
        for bytes in [[0xFF], [0xC3], [0xED, 0xA0, 0x80], [0x22, 0xC0, 0x80, 0x22]] as [ArraySlice<UInt8>] {
            #expect(MessageCharacters.body(for: bytes) == nil)
        }
    }

    @Test func invalidCharactersInJSONAreEscaped() throws {
        route(to: [(scene.createQueue("work"), ["InputPath": "$.detail"])])
        scene.put("shop", detail: "{\"t\u{FFFE}\":\"é\\\\\u{FFFF}\"}")
        let body = try #require(scene.bodies("work").first)
        #expect(MessageCharacters.areValid(in: body))
        #expect(try JSONValue(parsing: body) == .object(["t\u{FFFE}": "é\\\u{FFFF}"]))
    }

    @Test func aTextWithInvalidCharactersBecomesADeadLetterWithItsEvent() throws {
        // Several strings, one a line, are not JSON.
        var fields = transformer("\"is\"\n\"<t>\"")
        fields["DeadLetterConfig"] = .object(["Arn": .string(scene.createQueue("dead"))])
        route(to: [(scene.createQueue("work"), fields)])
        scene.put("shop", detail: "{\"t\":\"\u{FFFF}\"}")
        scene.put("shop", detail: #"{"t":"fine"}"#)
        scene.shard.advance(by: .seconds(1))
        #expect(scene.bodies("work").map { $0.contains("\"fine\"") } == [true])
        let letter = try #require(scene.drain("dead").first)
        #expect(letter.attribute("ERROR_CODE") == "INVALID_PARAMETER")
        #expect(MessageCharacters.areValid(in: letter.content.body[...]))
        #expect(try JSONValue(parsing: letter.content.body).object?["detail"] == .object(["t": "\u{FFFF}"]))
    }

    @Test(arguments: [false, true]) func aRuleObeysContentBasedDeduplication(isSet: Bool) {
        let fields: JSONObject = ["InputPath": "$.detail", "SqsParameters": .object(["MessageGroupId": "g"])]
        route(to: [(scene.createQueue("work.fifo"), fields)])
        let attributes = [(name: "ContentBasedDeduplication", value: String?.some("\(isSet)"))]
        scene.router.queues.update(scene.queueKey("work.fifo"), attributes: attributes) { _ in }
        scene.shard.run()
        for detail in ["{}", "{}", #"{"n":1}"#] { scene.put("shop", detail: detail) }
        scene.shard.advance(by: .seconds(301))
        scene.put("shop", detail: "{}")
        let messages = scene.drain("work.fifo")
        #expect(messages.count == (isSet ? 3 : 4))
        let digest = "44136fa355b3678a1146ad16f7e8649e94fb4fc21fe77e8310c060f61caaff8a"
        #expect((messages.first?.content.deduplicationID == digest) == isSet)
        #expect(scene.book(scene.bus()).waiting == 0)
    }

    @Test func aMessageThatIsTooLongHoldsUpNoOther() {
        route(to: [(scene.createQueue("work"), transformer("\"<t>\""))])
        scene.router.queues.update(scene.queueKey("work"), attributes: [("MaximumMessageSize", "1024")]) { _ in }
        scene.shard.run()
        for count in [1_022, 1_023, 1] {
            scene.put("shop", detail: #"{"t":"\#(String(repeating: "x", count: count))"}"#)
        }
        scene.shard.advance(by: .seconds(1))
        #expect(scene.bodies("work").map(\.utf8.count) == [1_024, 3] && scene.book(scene.bus()).kept == 1)
    }
}
