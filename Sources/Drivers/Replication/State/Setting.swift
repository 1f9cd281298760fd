/// A setting that the members of a cell share.
package struct Setting: Equatable, Sendable {
    /// Its place in a configuration file, such as `limits.rulesPerBus`.
    package var name: String
    /// JSON; nil if the default applies.
    package var value: String?

    package init(name: String, value: String?) {
        self.name = name
        self.value = value
    }

    /// The key of its entry in the ``CellState``.
    package var key: String { SettingKey.entry(of: name) }
}

/// The keys of the entries that hold settings.
///
/// Those of the offsite backup are a kind of their own.
package enum SettingKey {
    package static let offsiteURL: String = "offsite.url"
    /// The settings that say where the offsite backup is.
    package static let location: [String] = [offsiteURL, "offsite.endpoint", "offsite.region"]

    private static let grants: [String] = [
        "endpoints.allowedNetworks", "functions", "issuers", "mqtt", "partners", "serviceEvents", "services",
    ]
    private static let general: String = "setting/"
    private static let offsite: String = "offsite/"

    package static func isOffsite(_ name: String) -> Bool { name.utf8.starts(with: "offsite.".utf8) }

    /// Whether a setting lets accounts reach something, or lets somebody act in accounts.
    package static func grantsAccess(_ name: String) -> Bool {
        name.utf8.starts(with: "networks.".utf8) || grants.contains(name)
    }

    package static func entry(of name: String) -> String { (isOffsite(name) ? offsite : general) + name }

    /// Nil for an entry that is no setting.
    package static func name(of entry: String) -> String? {
        [general, offsite].first { entry.utf8.starts(with: $0.utf8) }
            .map { String(decoding: entry.utf8.dropFirst($0.utf8.count), as: UTF8.self) }
    }

    /// The settings among entries, sorted by name.
    package static func settings(in entries: [String: String]) -> [Setting] {
        entries.compactMap { key, value in name(of: key).map { Setting(name: $0, value: value) } }
            .sorted { $0.name < $1.name }
    }
}

extension [Setting] {
    package func value(of name: String) -> String? { first { $0.name == name }?.value }

    /// What turns these settings into others, sorted by name.
    package func edits(to others: [Setting]) -> [Setting] {
        Set((self + others).map(\.name)).sorted().filter { value(of: $0) != others.value(of: $0) }
            .map { Setting(name: $0, value: others.value(of: $0)) }
    }
}
