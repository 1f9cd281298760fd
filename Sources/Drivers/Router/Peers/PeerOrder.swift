import Membership
import PeerProtocol
import SansIO

/// Keeps the order of the entries that ordered rules of other cells send. It needs no durable state, because no entry in flight
/// outlasts the process.
final class PeerOrder {
    private struct Target: Hashable {
        let sender: DuplicateWindow.Sender
        let key: UInt64
    }

    private static let targetsPerGeneration: Int = 32_768

    /// The highest epoch of each target, in two generations.
    private var epochs: (new: [Target: UInt64], old: [Target: UInt64]) = ([:], [:])
    private var frames: [CellIdentity: (line: SerialChanges, count: Int)] = [:]

    /// Whether the sender may have given up an entry and sent its successor.
    func isOutdated(_ entry: ForwardEntry, from sender: DuplicateWindow.Sender) -> Bool {
        guard entry.epoch != 0 else { return false }
        let target = Target(sender: sender, key: entry.id.target)
        if let highest = epochs.new[target], entry.epoch <= highest { return entry.epoch < highest }
        let highest = max(entry.epoch, epochs.old[target] ?? 0)
        if epochs.new.count >= Self.targetsPerGeneration { epochs = ([:], epochs.new) }
        epochs.new[target] = highest
        return entry.epoch < highest
    }

    /// Takes a frame once the earlier ones of its cell have their verdicts, so that a predecessor is durable or in the same write.
    func inTurn(of cell: CellIdentity, _ take: @escaping (_ end: @escaping () -> Void) -> Void) {
        let line = frames[cell]?.line ?? SerialChanges()
        frames[cell] = (line, (frames[cell]?.count ?? 0) + 1)
        line.run { [self] end in
            take { [self] in
                frames[cell]?.count -= 1
                if frames[cell]?.count == 0 { frames[cell] = nil }
                end {}
            }
        }
    }
}

extension ForwardFrame.Item {
    var isOrdered: Bool {
        guard case .entry(let entry) = self else { return false }
        return entry.epoch != 0 || entry.predecessor != nil
    }
}
