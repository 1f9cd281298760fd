import Delivery
import EventModel
import Router
import SansIO
import StorePorts

extension InvocationQueues {
    /// Gives an asynchronous invocation to a worker. With an `OnSuccess` destination, a success counts when its record is durable.
    ///
    /// - Parameters:
    ///   - given: the invocation.
    ///   - settings: those of its qualifier.
    ///   - count: the number of this attempt, from 1.
    ///   - settling: the delivery, if the write of the record can settle it.
    ///   - clearance: must hold after a wait for a worker.
    ///   - completion: receives what the function has done, and what that means for the delivery.
    /// - Returns: the outcome if no worker takes the invocation; `completion` is not called then.
    func run(
        _ given: Invocation,
        under settings: AsyncSettings?,
        count: Int,
        settling: [DeliveryRef],
        clearance: Clearance? = nil,
        completion: @escaping (InvocationOutcome, DeliveryOutcome) -> Void
    ) -> InvocationRefusal? {
        let reference: FunctionReference = given.function
        guard settings?.destination(.success) != nil else {
            return workers.invoke(given, under: clearance) { [workers] in
                completion($0, DeliveryOutcome($0, of: reference, workers))
            }
        }
        guard !isCongested(reference.function) else { return .noRoom }
        var invocation: Invocation = given
        invocation.wantsAnswer = true
        let version: String = workers.version(of: invocation)?.name ?? FunctionVersion.latest
        return workers.invoke(invocation, under: clearance) { [self] outcome in
            guard case .succeeded(let response) = outcome, self.settings(of: reference)?.destination(.success) != nil
            else { return completion(outcome, DeliveryOutcome(outcome, of: reference, workers)) }
            let record: InvocationRecord = InvocationRecord(
                invocation: given,
                condition: .success,
                invokeCount: count,
                version: version,
                response: response
            )
            let entry: Entry = record.entry(
                .success,
                now: context.clock.wall,
                work: context.work(of: reference.function.account)
            )
            store([entry], of: reference.function, settling: settling) { result in
                switch result {
                case .success: completion(outcome, settling.isEmpty ? .delivered : .settled)
                case .failure(let fault): completion(outcome, .failed(DeliveryFailure(fault, of: reference.function)))
                }
            }
        }
    }
}
