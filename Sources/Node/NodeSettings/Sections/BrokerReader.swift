import Authorization
import Brokers
import MQTT
import TLS

/// Reads the section `mqtt`: which accounts may reach which brokers.
enum BrokerReader {
    /// What the cell's copy of the section has instead of a path, because each member has a file of its own.
    static let ownFile: String = "on each member"

    /// `checksFiles` is false for the cell's copy of the section.
    static func read(_ root: ConfigurationReader, checksFiles: Bool) -> [BrokerGrant] {
        guard let section = root.nested("mqtt") else { return [] }
        defer { section.finish() }
        var urls: Set<String> = []
        return section.list("brokers").compactMap { reader in
            defer { reader.finish() }
            let accounts = accounts(reader)
            let file = checksFiles ? authorities(reader) : reader.string("authorities")
            guard let text = reader.string("url") else {
                reader.miss("url")
                return nil
            }
            guard let url = BrokerURL(text) else {
                let complaint = "must be a URL like mqtts://broker.example.com:8883, without a user or a path"
                reader.note(complaint, at: reader.value("url"), key: "url")
                return nil
            }
            if !urls.insert(url.description).inserted {
                reader.note("is listed twice", at: reader.value("url"), key: "url")
            }
            if file != nil, !url.isSecure { reader.note("needs a url that begins with mqtts://", key: "authorities") }
            return BrokerGrant(url: url, accounts: accounts, authorities: file)
        }
    }

    private static func accounts(_ reader: ConfigurationReader) -> [Grantee] {
        let items = reader.items("accounts")
        if items.isEmpty { reader.miss("accounts", "needs at least one entry") }
        return items.compactMap { (item: ConfigurationReader.Item) -> Grantee? in
            switch Grantee(item.text) {
            case .organization?:
                reader.note("cannot name an organization; the section networks can", at: item.node, key: "accounts")
                return nil
            case let accounts?: return accounts
            case nil: break
            }
            let complaint = "must be accounts of twelve digits, ranges like 7000xxxxxxxx, or \"*\", not '\(item.text)'"
            reader.note(complaint, at: item.node, key: "accounts")
            return nil
        }
    }

    private static func authorities(_ reader: ConfigurationReader) -> String? {
        guard let file = reader.file("authorities") else { return nil }
        do throws(TLSError) {
            _ = try TLSContext.client(trusting: .file(file), certificate: nil, key: nil)
        } catch {
            reader.note("cannot be used: \(error)", at: reader.value("authorities"), key: "authorities")
        }
        return file
    }
}
