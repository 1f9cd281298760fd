import Cluster

/// Reads the section `relay`.
enum RelayReader {
    static func settings(in root: ConfigurationReader) -> RelaySettings {
        var settings = RelaySettings()
        guard let reader = root.nested("relay") else { return settings }
        if let flag = reader.bool("enabled") { settings.isEnabled = flag } else { reader.miss("enabled") }
        if let count = reader.integer("maximumTunnels", in: 1...1_000_000) { settings.maximumTunnels = count }
        if let count = reader.integer("tunnelsPerCell", in: 1...16_384) { settings.tunnelsPerCell = count }
        // Below this rate, the largest event would time out.
        if let rate = reader.integer("kilobytesPerSecondPerCell", in: 16...1_000_000) {
            settings.bytesPerSecondPerCell = rate << 10
        }
        reader.finish()
        return settings
    }
}
