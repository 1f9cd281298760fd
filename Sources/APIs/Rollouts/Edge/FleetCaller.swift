import AWSWire
import Accounting
import EventModel
import SansIO

/// Runs operations as the root of an account, with the policies, quotas and audit records of a client's call.
struct FleetCaller {
    let front: APIFront
    /// What audit records show instead of an address.
    let origin: String

    func call(_ step: Step, for piece: Piece, completion: @escaping (Result<Void, AWSError>) -> Void) {
        guard let service = front.services[piece.kind.row.service],
            let operation = service.model.operations[step.operation]
        else { return completion(.failure(.validation("This node does not serve the operation."))) }
        let (called, usage) = (NamedOperation(name: step.operation, operation: operation), front.ledger[piece.account])
        // A service that is short of something says so with an error of its own.
        let finish = { (result: APIResult) in
            completion(
                result.map { _ in }.mapError {
                    $0.kind == service.model.throttling ? AWSError(.throttling, $0.message) : $0
                }
            )
        }
        do throws(AWSError) {
            try front.requireRest(piece.account, service)
            try front.requireMemory(for: called, service)
        } catch {
            return finish(.failure(error))
        }
        if let excess = usage.beginCall(bytes: 0) { return finish(.failure(AWSError(.throttling, excess.description))) }
        let call = APICall(
            caller: Caller.ownWork(for: piece.account).named(in: piece.region),
            region: piece.region,
            requestID: EventID.make(using: &front.generator),
            now: front.clock.now,
            input: step.input,
            endpoint: "",
            work: usage.work.budget(),
            isSecure: true
        )
        operation.run(call) { result in
            usage.endCall()
            front.record(called, of: service, call, result, from: origin)
            finish(result)
        }
    }
}
