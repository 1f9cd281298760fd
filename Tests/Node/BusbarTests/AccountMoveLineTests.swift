import EventModel
import NodeSupport
import Testing

@testable import busbar

/// What `busbar account move` prints.
@Suite struct AccountMoveLineTests {
    @Test func onlyWhatWasCopiedIsCounted() throws {
        var view: JSONObject = ["state": "moving", "text": "copying"]
        #expect(try AccountCommand.Move.line(.init(json: view)) == "copying")
        view["counts"] = .object(["buses": 1, "rules": 0, "queues": 2, "messages": 1, "waitingEvents": 3])
        #expect(
            try AccountCommand.Move.line(.init(json: view)) == "copying (1 bus, 2 queues, 1 message, 3 waiting events)"
        )
    }
}
