import Router

/// Reads the section `keptLetters`.
enum KeptLetterReader {
    static func read(_ reader: ConfigurationReader?) -> KeptLetterSettings {
        var settings: KeptLetterSettings = KeptLetterSettings()
        guard let reader else { return settings }
        settings.isEnabled = reader.bool("enabled") ?? settings.isEnabled
        if let days = reader.integer("retentionDays", in: 1...365) { settings.retention = .seconds(days * 86_400) }
        settings.accountBytes = reader.integer("accountMegabytes", in: 1...100_000_000).map { $0 << 20 }
        reader.finish()
        return settings
    }

    /// Only a file is checked. The edits of two members can merge into this conflict, and it must not make every member unfit to lead.
    static func check(_ reader: ConfigurationReader, _ configuration: NodeConfiguration) {
        guard configuration.strictCompatibility, configuration.keptLetters.isEnabled,
            reader.valueIfAny("keptLetters") != nil
        else { return }
        reader.note("needs `enabled: false`, because strictCompatibility keeps no new letters", key: "keptLetters")
    }
}
