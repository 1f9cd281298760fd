import Partners

/// Reads `partners`: which account owns the event sources of a domain.
enum PartnerReader {
    static func read(_ entries: [ConfigurationReader]) -> PartnerRegistry {
        var registry = PartnerRegistry()
        for entry in entries {
            let (domain, account) = (entry.string("domain"), entry.account("account"))
            entry.finish()
            guard let domain else {
                entry.miss("domain")
                continue
            }
            let name = SourceName.prefix + domain
            if !SourceName.isSegment(domain[...]) || name.utf8.count + 2 > SourceName.maximumLength {
                let text = "must be a name such as example.com, without \(SourceName.prefix)"
                entry.note(text, at: entry.value("domain"), key: "domain")
            } else if registry.owners.keys.contains(where: { $0.lowercased() == name.lowercased() }) {
                entry.note("registers \(domain) a second time", at: entry.value("domain"), key: "domain")
            } else {
                registry.owners[name] = account
            }
        }
        return registry
    }
}
