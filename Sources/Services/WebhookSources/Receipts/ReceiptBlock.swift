import EventModel
import SansIO
import ServiceKit

/// Fingerprints of deliveries that one source has accepted. Rows, journal notes and moves share its encoding.
///
/// Layout, big-endian: version 1; the account (8 bytes); region and name, each after its length (2 bytes); the number and the
/// time (8 bytes each); and 16 bytes for each receipt.
final class ReceiptBlock {
    let source: ResourceKey
    /// Orders the blocks of a source.
    let number: UInt64
    /// When the latest receipt was added, on the steady clock.
    var time: Timestamp
    /// Empty once the block has been dropped.
    var receipts: [UInt128]

    static let keyPrefix: String = "webhook-receipts/"
    /// The newest block of a source is rewritten until it is full, so blocks are small.
    static let capacity: Int = 256

    init(_ source: ResourceKey, number: UInt64 = 0, time: Timestamp, receipts: [UInt128] = []) {
        self.source = source
        self.number = number
        self.time = time
        self.receipts = receipts
    }

    convenience init?(decoding bytes: [UInt8]) {
        var reader = ByteReader(bytes)
        func text() -> String? {
            reader.integer(UInt16.self).flatMap { reader.range(Int($0)) }.flatMap {
                String(validating: bytes[$0], as: UTF8.self)
            }
        }
        guard reader.byte() == 1, let account = reader.integer(UInt64.self).flatMap(AccountID.init(number:)),
            let region = text(), let name = text(), let number = reader.integer(UInt64.self), number < 1 << 62,
            let time = reader.integer(Int64.self), reader.remaining > 0, reader.remaining % 16 == 0
        else { return nil }
        let source = ResourceKey(WebhookSource.kind, region: region, account: account, name: name)
        self.init(source, number: number, time: Timestamp(milliseconds: time))
        while let receipt = reader.integer(UInt128.self) { receipts.append(receipt) }
    }

    var key: String { "\(Self.keyPrefix)\(source.region)/\(source.account)/\(source.name)/\(Hexadecimal.text(number))" }

    var encoded: [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(128 + 16 * receipts.count)
        bytes.append(1)
        bytes.appendInteger(source.account.number)
        for text in [source.region, source.name] {
            bytes.appendInteger(UInt16(text.utf8.count))
            bytes += text.utf8
        }
        bytes.appendInteger(number)
        bytes.appendInteger(time.milliseconds)
        for receipt in receipts { bytes.appendInteger(receipt) }
        return bytes
    }
}
