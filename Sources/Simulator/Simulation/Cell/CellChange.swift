import SansIO
import StorePorts

/// The content of a simulated change: a number, and bytes that follow from it, so that damage is noticed.
///
/// As in the product, a change may refer to an earlier one, back to the latest mark.
struct CellChange {
    /// The place and the number of another change.
    struct Reference: Equatable {
        var index: UInt64
        var number: UInt64
    }

    var number: UInt64
    var size: Int
    var kind: ChangeKind = .frames
    var reference: Reference?

    var bytes: [UInt8] {
        var bytes: [UInt8] = [ChangeKind.version, kind.rawValue]
        bytes.reserveCapacity(size + 34)
        let other = reference ?? Reference(index: 0, number: 0)
        for value in [number, UInt64(size), other.index, other.number] { bytes.appendInteger(value) }
        bytes.append(contentsOf: [UInt8](repeating: UInt8(truncatingIfNeeded: number), count: size))
        return bytes
    }
}

extension CellChange {
    /// Nil if the change is damaged.
    init?(_ bytes: [UInt8]) {
        var reader = ByteReader(bytes)
        guard reader.byte() == ChangeKind.version, let kind = reader.byte().flatMap(ChangeKind.init(rawValue:)),
            let number = reader.integer(UInt64.self), let size = reader.integer(UInt64.self),
            let index = reader.integer(UInt64.self), let other = reader.integer(UInt64.self)
        else { return nil }
        let filler = UInt8(truncatingIfNeeded: number)
        guard reader.remaining == size else { return nil }
        // Without optimization, `allSatisfy` would dominate the simulation of a cell.
        var position: Int = reader.position
        while position < bytes.count {
            guard bytes[position] == filler else { return nil }
            position += 1
        }
        let reference = index > 0 ? Reference(index: index, number: other) : nil
        self.init(number: number, size: Int(size), kind: kind, reference: reference)
    }
}
