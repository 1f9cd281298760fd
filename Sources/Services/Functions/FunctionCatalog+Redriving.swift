import Authorization
import EventModel
import Queues
import Router
import StorePorts

extension FunctionCatalog {
    /// Accepts the invocation or the result in a kept letter again, with its qualifier and its trace.
    func handover(of letter: StoredLetter) -> Result<LetterHandover, LetterFault> {
        let missing: String = "the function, version or alias does not exist any more"
        guard let reference = ARN(letter.target).flatMap(FunctionReference.init), catalog.state.contains(reference)
        else { return .failure(LetterFault(text: missing)) }
        let kind: ResultKind? = letter.targetID.flatMap { ResultKind(rawValue: $0) }
        var destination: LetterHandover.Destination?
        if let kind {
            guard let settings = queues.settings(of: reference), let arn = settings.destination(kind) else {
                return .failure(LetterFault(text: "the function has no \(kind.rawValue) now: give it one"))
            }
            let event: CausedEvents = CausedEvents(
                sources: [ResultEvent.source],
                detailTypes: [ResultEvent.detailType(isSuccess: kind == .success)],
                isFromRule: false
            )
            destination = (arn, settings.version.role, BusAddress(arn: arn) == nil ? nil : event)
        }
        var handover: LetterHandover = LetterHandover { finish in
            store(letter, as: kind, for: reference) { result in
                switch result {
                case .success: finish(.taken)
                case .failure(.throttled(let reason)): finish(.later(reason))
                case .failure(.noSuchFunction): finish(.refused(missing))
                case .failure(.store(let error)): finish(.refused(error.reason))
                case .failure(let fault): finish(.refused("the invocation was not accepted: \(fault)"))
                }
            }
        }
        handover.destination = destination
        return .success(handover)
    }

    private func store(
        _ letter: StoredLetter,
        as kind: ResultKind?,
        for reference: FunctionReference,
        completion: @escaping InvocationQueues.Completion
    ) {
        let trace: String = letter.content.traceHeader ?? ""
        guard let kind else {
            let key: SourceKey? = letter.sourceKey
            return queues.accept(letter.body, for: reference, traceHeader: trace, under: key, completion: completion)
        }
        let renewed: String = ResultPasses.renewed(trace)
        let event: StoredEvent = StoredEvent(hops: letter.hops, traceHeader: renewed, envelope: letter.body)
        queues.admit(
            InvocationQueues.Entry(targetID: kind.rawValue, event: event),
            of: reference.function,
            completion: completion
        )
    }
}
