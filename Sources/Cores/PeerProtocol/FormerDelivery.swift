/// The identity that a delivery had in a cell which its account has left. A receiver may have taken it under that identity.
public struct FormerDelivery: Equatable, Sendable {
    /// The cell and its store.
    public let sender: DuplicateWindow.Sender
    /// The id in that store.
    public let id: DeliveryID

    /// How many moves a delivery remembers.
    private static let maximumCount: Int = 3

    /// Creates an identity.
    public init(sender: DuplicateWindow.Sender, id: DeliveryID) { (self.sender, self.id) = (sender, id) }

    /// Reads a list, and skips what is malformed.
    public static func list(_ text: some Collection<UInt8>) -> [FormerDelivery] {
        text.split(separator: UInt8(ascii: ";")).prefix(maximumCount).compactMap { item in
            let words = String(decoding: item, as: UTF8.self).split(separator: " ")
            let numbers = words.dropFirst().compactMap { UInt64($0, radix: 36) }
            guard words.count == 4, numbers.count == 3 else { return nil }
            let sender = DuplicateWindow.Sender(cell: String(words[0]), origin: numbers[0])
            return FormerDelivery(sender: sender, id: DeliveryID(event: numbers[1], target: numbers[2]))
        }
    }

    /// Writes a list as text, the latest first.
    public static func text(_ list: [FormerDelivery]) -> [UInt8] {
        let items = list.prefix(maximumCount).map { former in
            let numbers = [former.sender.origin, former.id.event, former.id.target].map { String($0, radix: 36) }
            return ([former.sender.cell] + numbers).joined(separator: " ")
        }
        return Array(items.joined(separator: ";").utf8)
    }
}
