import EventModel
import Router
import SansIO

/// Writes the events of a replay: each gets a new id and the name of the replay, and nothing else changes
/// (spec: patterns §7.6).
struct ReplayedEvent {
    /// The member with the name, and the comma before it.
    private let member: [UInt8]
    private let seed: UInt64
    /// What changes the digits of an id. The digits that name the version and the variant of a UUID stay.
    private let mask: [UInt8]

    /// - Parameters:
    ///   - name: the name of the replay, which JSON text contains as it is.
    ///   - seed: distinguishes the replay from all others.
    init(name: String, seed: UInt64) {
        member = Array(#","replay-name":"\#(name)""#.utf8)
        self.seed = seed
        var generator = SeededGenerator(seed: seed)
        let (high, low) = (generator.next(), generator.next())
        mask = (0..<32).map { index in
            if index == 12 || index == 16 { return 0 }
            return UInt8(truncatingIfNeeded: (index < 16 ? high : low) >> UInt64(4 * (index & 15))) & 0xF
        }
    }

    /// The event after `head`, which is what stands before an event in the store. An event that comes again after a crash gets
    /// the same id again, so that its receivers can tell.
    func bytes(_ envelope: [UInt8], after head: [UInt8]) -> [UInt8] {
        var result: [UInt8] = []
        result.reserveCapacity(head.count + envelope.count + member.count)
        result.append(contentsOf: head)
        var copied = 0
        var missing = 2
        EnvelopeMember.visitTexts(of: envelope) { found, value in
            switch found {
            case .id:
                result.append(contentsOf: envelope[copied..<value.start])
                result.append(contentsOf: id(insteadOf: envelope[value.range]))
                copied = value.end
            case .region:
                // The text ends before its quotation mark.
                result.append(contentsOf: envelope[copied...value.end])
                result.append(contentsOf: member)
                copied = value.end + 1
            default: return true
            }
            missing -= 1
            return missing > 0
        }
        result.append(contentsOf: envelope[copied...])
        return result
    }

    private func id(insteadOf former: ArraySlice<UInt8>) -> [UInt8] {
        guard former.count == 36 else { return otherID(former) }
        var id = Array(former)
        var place = 0
        for index in id.indices {
            if index == 8 || index == 13 || index == 18 || index == 23 {
                guard id[index] == UInt8(ascii: "-") else { return otherID(former) }
                continue
            }
            guard let digit = Self.digit(id[index]) else { return otherID(former) }
            let changed = digit ^ mask[place]
            id[index] = changed < 10 ? changed + 0x30 : changed + 0x57
            place += 1
        }
        return id
    }

    /// The value of a hexadecimal digit.
    private static func digit(_ byte: UInt8) -> UInt8? {
        switch byte {
        case 0x30...0x39: byte - 0x30
        case 0x41...0x46: byte - 0x37
        case 0x61...0x66: byte - 0x57
        default: nil
        }
    }

    /// The id for an event whose own id is no UUID, because it was imported.
    private func otherID(_ former: ArraySlice<UInt8>) -> [UInt8] {
        var generator = SeededGenerator(seed: Fingerprint.of(former) ^ seed)
        return Array(EventID.make(using: &generator).utf8)
    }
}
