import Delivery
import EventModel
import Router
import SansIO
import StorePorts

/// Events that are given up go to the `OnFailure` destination and the dead-letter queue of their function, as on AWS. The target's
/// own dead-letter queue then gets only those that the function was not allowed or able to receive.
extension FunctionTarget: LetterTaker {
    private struct Ending {
        let invocation: Invocation
        let kinds: [ResultKind]
        let destinations: [String]
    }

    func take(_ letter: DeadLetter, completion: @escaping (LetterRefusal?) -> Void) -> String? {
        let error: [UInt8]? = lastErrors.removeValue(forKey: letter.attempt.ref.event)
        guard let ending = ending(of: letter) else { return nil }
        let function: FunctionAddress = ending.invocation.function.function
        let record: InvocationRecord = record(of: letter, ending.invocation, error: error)
        let entries: [InvocationQueues.Entry] = ending.kinds.map {
            record.entry($0, now: host.clock.wall, work: host.work(of: function.account))
        }
        let attempts: [DeliveryAttempt] = [letter.attempt]
        queues.store(entries, of: function, settling: attempts.settling) { [queues] result in
            guard case .failure(let fault) = result else {
                if !attempts.finishing.isEmpty { queues.context.store.finish(attempts.finishing) }
                return completion(nil)
            }
            // A letter that stays with its target can be redriven, so only a move or the store are waited for.
            let reason: String = DeliveryFailure(fault, of: function).message.withoutQuotes
            switch fault {
            case .throttled: completion(.forNow(reason))
            default: completion(.forGood(reason))
            }
        }
        // The function comes first, by which `explain` tells this from a target's dead-letter queue.
        return ([function.arn] + ending.destinations).joined(separator: " ")
    }

    private func ending(of letter: DeadLetter) -> Ending? {
        guard outlet == nil, !isSynchronous, letter.exhausted != nil, let reference,
            target.revision.isInvocation || queues.settings(of: reference) != nil
        else { return nil }
        let invocation: Invocation? = self.invocation(of: letter.attempt, for: reference)
        guard let invocation, let settings = queues.settings(of: invocation.function),
            !settings.failureKinds.isEmpty, refusal(reference) == nil
        else { return nil }
        // If the destination failed too, the function's account would drop what the sender's would have kept.
        let letters: KeptLetters = queues.dispatcher.keptLetters
        guard letters.isEnabled(for: reference.function.account) || !letters.isEnabled(for: target.account) else {
            return nil
        }
        let destinations: [String] = settings.failureKinds.compactMap(settings.destination)
        return Ending(invocation: invocation, kinds: settings.failureKinds, destinations: destinations)
    }

    /// Nil if the event gives no payload.
    private func invocation(of attempt: DeliveryAttempt, for reference: FunctionReference) -> Invocation? {
        var found: Invocation?
        _ = target.takePayloads(of: [attempt], host: host) { _, payload in
            found = reference.qualified(for: payload).map { invocation(payload, of: $0) }
            return nil
        }
        return found
    }

    private func record(of letter: DeadLetter, _ invocation: Invocation, error: [UInt8]?) -> InvocationRecord {
        let hasRun: Bool = letter.failure.code == "ERROR_FROM_TARGET" || letter.failure.code == "TIMEOUT"
        let message: String = letter.failure.message.exposed(for: .besidePayload)
        let summary: JSONObject = ["errorMessage": .string(message)]
        let hasRunOnce: Bool = hasRun || letter.attempt.attempts > 0
        return InvocationRecord(
            invocation: invocation,
            condition: letter.exhausted == .age ? .eventAgeExceeded : .retriesExhausted,
            invokeCount: hasRunOnce ? Int(letter.retries) + 1 : 0,
            version: queues.workers.version(of: invocation)?.name ?? FunctionVersion.latest,
            response: hasRun ? error ?? JSONValue.object(summary).bytes : nil,
            message: hasRun ? Self.withoutErrorType(message) : message
        )
    }

    /// The function's own message in the description of its error, which begins with a type such as `KeyError: `.
    private static func withoutErrorType(_ description: String) -> String {
        let word: Substring.UTF8View = description.utf8.prefix { $0 != UInt8(ascii: " ") }
        guard word.last == UInt8(ascii: ":") else { return description }
        return String(decoding: description.utf8.dropFirst(word.count + 1), as: UTF8.self)
    }
}
