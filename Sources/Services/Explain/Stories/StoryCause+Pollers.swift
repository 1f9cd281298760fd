import Delivery
import EventModel
import Polling
import Queues

/// Messages in queues that mappings and pipes read.
extension StoryCause {
    /// The rank and the cause; nil if no poller explains where the message is.
    func polled(_ message: PlacedMessage) -> (Int, Cause)? {
        guard let outcome = message.polled else { return message.isGone ? nil : waitingForPoller(message) }
        let text: Prose = "The event came to \(place: message.queue), and \(prose: outcome.prose)."
        switch outcome.result {
        case .succeeded: return (9, Cause(kind: .delivered, text: text))
        case .filtered:
            let advice: Prose =
                "change the filter if it should match. Consumers with different filters need a queue each."
            return (5, Cause(kind: .filtered, text: text, advice: advice))
        case .failed:
            let advice: Prose =
                "\(code: "busbar map") shows the last error. The message returns after its visibility timeout."
            return message.isGone ? nil : (2, Cause(kind: .targetFailing, text: text, advice: advice))
        }
    }

    private func waitingForPoller(_ message: PlacedMessage) -> (Int, Cause)? {
        // Only a queue that the asker may see has been searched for the message.
        guard message.isThere == true, message.received == nil,
            let queue = ARN(message.queue).flatMap({ QueueKey($0) })
        else { return nil }
        let own = explainer.pollers.pollers(reading: queue).filter { $0.definition.account == queue.account }
        guard let poller = own.first(where: \.definition.isEnabled) ?? own.first else { return nil }
        let name: Prose =
            "\(poller.definition.kind.rawValue) \(name: poller.definition.name, of: poller.definition.arn)"
        let state = poller.state.rawValue + (poller.problem.map { " (\($0.code))" } ?? "")
        let text: Prose = "The event waits in \(place: message.queue) for \(prose: name), which is \(state)."
        let advice: Prose =
            poller.state == .stopped
            ? "enable or start it." : "\(code: "busbar map") shows its progress and last error."
        return (7, Cause(kind: .inQueue, text: text, advice: advice))
    }
}

extension PollOutcome {
    /// What happened, as the end of a sentence.
    var summary: String { prose.text }

    fileprivate var prose: Prose {
        let kind = ARN(poller)?.service == "pipes" ? "pipe" : "mapping"
        let name: Prose = "\(kind) \(name: String(poller.split { $0 == ":" || $0 == "/" }.last ?? ""), of: poller)"
        let reason = detail.isEmpty ? "" : ": \(detail)"
        switch result {
        case .succeeded: return "\(prose: name) processed the message"
        case .failed: return "\(prose: name) failed to process the message\(reason)"
        case .filtered: return "the filter of \(prose: name) removed the message\(reason)"
        }
    }
}
