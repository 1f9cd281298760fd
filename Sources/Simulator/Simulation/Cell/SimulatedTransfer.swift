import MemoryPorts
import Replication
import SansIO
import StorePorts

/// Fetches a checkpoint of a ``StoreModel`` in one request, and then waits as long as files would take.
final class SimulatedTransfer: CheckpointTransferPort {
    static let path: String = "/cell/v1/checkpoint"

    private(set) var fetched: StoreModel.State?
    private let machine: Machine

    init(_ machine: Machine) { self.machine = machine }

    static func encode(_ state: StoreModel.State, endingAt end: UInt64) -> [UInt8] {
        var bytes: [UInt8] = []
        for value in [end, state.index, state.sum] { bytes.appendInteger(value) }
        return bytes
    }

    func start(
        from peer: PeerAddress,
        notBefore least: UInt64,
        completion: @escaping (Result<UInt64, StoreError>) -> Void
    ) {
        machine.links.exchange([], path: Self.path, with: peer, timeout: .seconds(5)) { [self] result in
            var reader = ByteReader((try? result.get())?.body ?? [])
            guard let end = reader.integer(UInt64.self), let index = reader.integer(UInt64.self),
                let sum = reader.integer(UInt64.self), end >= least
            else {
                return completion(.failure(StoreError(.failed, "\(peer.endpoint) has no usable checkpoint")))
            }
            fetched = StoreModel.State(index: index, sum: sum)
            machine.later(Int64(10_000 + machine.generator.below(2_000_000))) { completion(.success(end)) }
        }
    }

    func release() { fetched = nil }

    func checkRoom(completion: @escaping (Bool) -> Void) {
        machine.later(1) { [machine] in completion(!machine.store.faults.isFull) }
    }
}
