import EventModel
import NodeSupport
import Testing

@testable import busbar

/// How `busbar dlq` finds the queue that somebody names.
@Suite struct LetterWalkTests {
    private let own = "arn:aws:sqs:us-east-1:111122223333:dead"
    private let other = "arn:aws:sqs:us-east-1:444455556666:dead"

    private func find(_ name: String, among queues: [String], isCut: Bool = false) throws -> String {
        let list = queues.map { JSONValue.object(["queue": .string($0)]) }
        return try LetterWalk.queue(name, in: .init(json: ["queues": .array(list), "isCut": .bool(isCut)]))
    }

    /// Otherwise, `busbar dlq purge dead --yes` could remove the letters of another account.
    @Test func aNameIsOnlyTakenIfNoOtherQueueCanHaveIt() throws {
        #expect(try find("dead", among: [own]) == own)
        #expect(throws: (any Error).self) { try find("dead", among: [own, other]) }
        #expect(throws: (any Error).self) { try find("dead", among: [own], isCut: true) }
        #expect(throws: (any Error).self) { try find("late", among: [own]) }
        #expect(try find(other, among: [own], isCut: true) == other)
    }

    /// The node does not list the dead-letter queue of a function.
    @Test func anUnlistedNameTellsWhatToDoWithTheQueueOfAFunction() throws {
        let error = try #require(throws: (any Error).self) { try find("failed", among: [own]) }
        #expect("\(error)".contains("DeadLetterConfig") && "\(error)".contains("invoke the function with its body"))
    }
}
