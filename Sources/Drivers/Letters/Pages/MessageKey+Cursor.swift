import StorePorts

extension MessageKey {
    package var text: String { "\(major).\(minor)" }

    package init?(text: String) {
        let parts = text.split(separator: ".").compactMap { UInt64($0) }
        guard parts.count == 2 else { return nil }
        self.init(major: parts[0], minor: parts[1])
    }
}
