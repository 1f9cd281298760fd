import EventModel
import SansIO

extension BusAddress {
    /// The bus and the name in the ARN of a rule; nil for any other text.
    package static func rule(arn text: String) -> (bus: BusAddress, rule: String)? {
        guard let arn = ARN(text), arn.service == "events", let account = AccountID(arn.account),
            arn.resource.utf8.span.starts(with: "rule/")
        else { return nil }
        // Each batch of a subscription needs this, and splitting by characters is slow.
        let resource: String = arn.resource
        let path: Swift.Span<UInt8> = resource.utf8.span.extracting(droppingFirst: "rule/".utf8.count)
        let slash: UInt8 = UInt8(ascii: "/")
        var end: Int = path.count
        while end > 0, path[end - 1] == slash { end -= 1 }
        var start: Int = end
        while start > 0, path[start - 1] != slash { start -= 1 }
        let rule: String = String(decoding: path.extracting(start..<end))
        let bus: Swift.Span<UInt8> = path.extracting(droppingLast: end - start + 1)
        let name: String = bus.isEmpty ? BusAddress.defaultName : String(decoding: bus)
        return (BusAddress(region: arn.region, account: account, name: name), rule)
    }
}
