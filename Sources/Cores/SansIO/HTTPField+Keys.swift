extension HTTPField {
    /// Fields by which HTTP itself works. With a key in their place, a request would be another one.
    package static let protocolNames: [String] = [
        "connection", "content-length", "expect", "host", "keep-alive", "proxy-connection", "te", "trailer",
        "transfer-encoding", "upgrade",
    ]

    /// Why a field of this name cannot have an API key; nil if it can.
    package static func fault(asNameOfAPIKey name: String) -> String? {
        guard isName(name) else { return "ApiKeyName '\(name)' is not the name of an HTTP header." }
        return protocolNames.contains(name.lowercased()) ? "The header \(name) cannot contain an API key." : nil
    }
}
