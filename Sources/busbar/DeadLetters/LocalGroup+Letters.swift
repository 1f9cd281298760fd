import AdminAPI
import ArgumentParser
import EventModel
import TypedInput

extension LocalGroup {
    /// The cells whose targets send letters to a queue. Only these can redrive them. With `isComplete`, those that do not
    /// respond count too, so that the command fails for them.
    func cells(withLettersIn queue: String, isComplete: Bool) throws -> [GroupCell] {
        let account: String? = ARN(queue)?.account
        if let account, LetterWalk.isKept(queue) { return [try host(of: account)] }
        let answers: GroupAnswers<[String]> = ask { cell in
            let listed: LetterQueues = try LetterClient.admin(cell.client()).queues()
            if account == nil, LetterWalk.isKept(queue) ? listed.isKeptCut : listed.isCut {
                throw AdminClient.Failure(description: "it has too many queues to find one by its name: give the ARN")
            }
            let arns: [String] = (listed.queues + listed.keptQueues).map(\.queue) + listed.remoteQueues
            return arns.filter { $0 == queue || TypedQueue(queue).mayBe($0) }
        }
        guard let account else {
            let found: [GroupCell] = try cells(withOne: "dead-letter queue", named: queue, in: answers)
            return found.isEmpty ? [try anyCell()] : found
        }
        let silent: [GroupCell] = isComplete ? try answers.failed.map { try cell(named: $0.cell) } : []
        let found: [GroupCell] = answers.found.filter { !$0.value.isEmpty }.map(\.cell) + silent
        return found.isEmpty ? [try host(of: account)] : found
    }

    /// One cell that reads all letters of a queue.
    func cell(readingLettersIn queue: String) throws -> GroupCell {
        let senders: [GroupCell] = try cells(withLettersIn: queue, isComplete: false)
        guard senders.count > 1 else { return senders[0] }
        let arn: String = try LetterWalk.queue(queue, in: LetterClient.admin(senders[0].client()).queues())
        return try ARN(arn).flatMap { try hostIfAny(of: $0.account) } ?? senders[0]
    }
}
