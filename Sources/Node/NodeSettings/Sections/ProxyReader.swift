import Transport

/// Reads the section `proxy`.
enum ProxyReader {
    static func read(_ reader: ConfigurationReader?, _ environment: [String: String]) -> ProxySettings {
        guard let reader else { return ProxySettings() }
        var settings = proxies(reader, environment)
        if let authorization = authorization(reader, environment) {
            settings.secure?.authorization = authorization
            settings.plain?.authorization = authorization
        }
        for item in reader.items("noProxy") {
            if let pattern = HostPattern(item.text) {
                settings.bypassed.append(pattern)
            } else {
                reader.note("must be domains, addresses or networks, not '\(item.text)'", at: item.node, key: "noProxy")
            }
        }
        for item in reader.items("trustedHosts") {
            if let pattern = HostPattern(item.text), case .domain = pattern.hosts {
                settings.trusted.append(pattern)
            } else {
                let complaint = "must be domains like hooks.example.com, not '\(item.text)'"
                reader.note(complaint, at: item.node, key: "trustedHosts")
            }
        }
        reader.finish()
        return settings
    }

    private static func proxies(_ reader: ConfigurationReader, _ environment: [String: String]) -> ProxySettings {
        let url = reader.string("url")
        do throws(ProxySettings.Invalid) {
            switch (url, reader.bool("fromEnvironment") ?? false) {
            case (nil, false):
                reader.miss("url", "is missing: set it, or fromEnvironment", unless: [reader.name("fromEnvironment")])
            case (_?, true): reader.note("may have only one of url and fromEnvironment")
            case (let url?, false) where url.contains("@"):
                reader.note("must not contain credentials: use user and passwordFile", key: "url")
            case (let url?, false): return try ProxySettings(url: url, source: "it")
            case (nil, true):
                let settings = try ProxySettings(environment: environment)
                if settings.secure == nil {
                    reader.warn("finds no HTTPS_PROXY, so connections with TLS are direct", key: "fromEnvironment")
                }
                return settings
            }
        } catch {
            reader.note("cannot be used: \(error)", key: url == nil ? "fromEnvironment" : "url")
        }
        return ProxySettings()
    }

    private static func authorization(_ reader: ConfigurationReader, _ environment: [String: String]) -> String? {
        let sources = ["passwordFile", "passwordEnvironment"].filter(reader.has)
        guard let user = reader.string("user") else {
            if !sources.isEmpty { reader.miss("user") }
            return nil
        }
        if user.contains(":") { reader.note("must not contain a colon", key: "user") }
        if sources.count != 1 { reader.note("needs one of passwordFile and passwordEnvironment", key: "user") }
        let password = reader.secret(file: "passwordFile", variable: "passwordEnvironment", environment)
        return password.map { ProxySettings.basic(Array("\(user):\($0)".utf8)) }
    }
}
