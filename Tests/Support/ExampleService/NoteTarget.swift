import Authorization
import Delivery
import EventModel
import Router
import ServiceKit
import StorePorts

/// Replaces the text of a note with each event.
final class NoteTarget: TargetKind {
    static let name: String = "notes"
    static let action: String = "notes:PutNote"

    let target: RuleTarget
    private let host: any TargetHost
    private let notes: ResourceTable<Note>

    init(_ target: RuleTarget, host: any TargetHost, backend: ResourceTable<Note>) {
        self.target = target
        self.host = host
        notes = backend
    }

    static func covers(_ arn: ARN, backend: ResourceTable<Note>) -> Bool { arn.service == "notes" }

    static func resource(_ arn: ARN, caller: AccountID, host: any TargetHost, backend: ResourceTable<Note>)
        -> PolicyResource?
    {
        backend.resolve(arn)?.resource
    }

    static func check(_ request: TargetRequest) throws(TargetFault) {
        guard request.arn.account == request.bus.account.description else {
            throw .invalid("The note \(request.arn) belongs to another account.")
        }
    }

    /// The note, if it exists and the rule may write to it.
    private func destination() -> Result<ResourceKey, DeliveryFailure> {
        guard let note = ARN(target.revision.target.arn).flatMap(notes.resolve), notes[note.address] != nil else {
            return .failure(.permanent("NO_RESOURCE", "The note does not exist."))
        }
        let refusal = host.authorizer.refusal(of: Self.action, on: note.resource, from: target)
        return refusal.map { .failure($0) } ?? .success(note.address)
    }

    func attempt(_ attempts: [DeliveryAttempt], report: @escaping ([DeliveryResult]) -> Void) {
        switch destination() {
        case .failure(let failure): report(.all(attempts.count, .failed(failure)))
        case .success(let key):
            let results = TurnResults(attempts.count, host.clock, report)
            let unrendered = target.takePayloads(of: attempts, host: host) { index, payload in
                write(String(decoding: payload.body, as: UTF8.self), to: key) { results.add(DeliveryResult(index, $0)) }
                return nil
            }
            for result in unrendered { results.add(result) }
        }
    }

    private func write(_ text: String, to key: ResourceKey, completion: @escaping (DeliveryOutcome) -> Void) {
        notes.put(key) { current throws(ResourceError) in
            guard var note = current else { throw .notFound(key) }
            note.text = text
            return note
        } completion: { result in
            switch result {
            case .success: completion(.delivered)
            case .failure(.store(let error)):
                completion(.failed(DeliveryFailure(code: "INTERNAL_ERROR", message: error.reason, isRetryable: true)))
            case .failure(let error): completion(.failed(.permanent("ERROR_FROM_TARGET", "\(error)")))
            }
        }
    }

    func foresee(_ event: ForeseenEvent) -> TargetForecast {
        if case .failure(let failure) = destination() { return .failed(failure) }
        return .delivered([])
    }
}
