import EventModel
import SansIO
import Testing

/// Who may select letters by ID.
@Suite struct LetterSelectionAccessTests {
    private let scene = LetterScene()

    private func field(_ name: String, of letter: JSONObject?, _ id: String) throws -> String {
        ",'\(name)':['\(try #require(letter?[id]?.string))']"
    }

    @Test(arguments: [
        "'Action':'busbar:PeekDeadLetters','Resource':'*'", "'Action':'sqs:ReceiveMessage','Resource':'*'",
        "'Action':'busbar:PeekDeadLetters','Resource':'arn:aws:events:*:*:event-bus/b'",
        "'Action':'busbar:TailEvents','Resource':'*','Condition':{'StringLike':{'busbar:Member':'*.card'}}",
    ])
    func onlyAReaderSelectsByEvent(denial: String) throws {
        scene.failRule(2)
        let letter = scene.letters().first
        scene.base.deny(denial)
        for name in LetterScene.operations {
            let fields = try field("eventIds", of: letter, "eventId") + (name == "SendDeadLetters" ? scene.toQueue : "")
            #expect(scene.refusal(name, fields) != "", "\(name)")
        }
        #expect(try scene.call("PurgeDeadLetters", field("ids", of: letter, "id"))["done"] == 1)
        #expect(scene.letters().count == 1)
    }

    @Test func aScheduleLetterIsSelectedByItsOwnID() throws {
        let queue = "kept:schedule-group/default"
        for name in ["one", "two"] { scene.failSchedule(name) }
        let letters = scene.letters(in: queue)
        let fields = try field("ids", of: letters.first, "id") + scene.toQueue
        #expect(try scene.call("SendDeadLetters", fields, on: queue)["done"] == 1)
        #expect(scene.letters(in: queue) == [letters[1]] && letters[1]["eventId"] == nil)
    }

    @Test(arguments: [
        "'ids':[]", "'eventIds':[]", "'eventIds':'x'", "'ids':['x']", "'from':'x'", "'from':2,'before':1",
    ])
    func aBadSelectionRemovesNothing(fields: String) {
        scene.failRule()
        #expect(scene.refusal("PurgeDeadLetters", ",\(fields)") != "" && scene.letters().count == 1)
    }
}
