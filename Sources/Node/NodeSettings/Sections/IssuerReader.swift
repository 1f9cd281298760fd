import Glibc
import SansIO
import Sessions
import TLS

/// Reads the section `issuers`: how the keys of OpenID Connect issuers are found.
enum IssuerReader {
    /// Reads the entries. `checksFiles` is false for the cell's copy of the section, which another member may have submitted.
    static func read(_ root: ConfigurationReader, checksFiles: Bool) -> [IssuerSettings] {
        var urls: Set<String> = []
        var hasConsole: Bool = false
        return root.list("issuers").compactMap { reader in
            defer { reader.finish() }
            var issuer = IssuerSettings(url: reader.string("url") ?? "")
            issuer.keys = keys(reader)
            issuer.authorities = path("authorities", reader)
            issuer.tokenFile = path("tokenFile", reader)
            issuer.allowedNetworks = EndpointReader.allowedNetworks(reader)
            issuer.console = reader.nested("console").map { client($0, checksFiles: checksFiles) }
            if issuer.console != nil, hasConsole {
                reader.note("is set for two issuers, but the console has one provider", key: "console")
            }
            hasConsole = hasConsole || issuer.console != nil
            if reader.has("keys"), issuer.console != nil {
                reader.note("has keys, so nothing is fetched, but the console must call its provider: remove keys")
            } else if reader.has("keys"), ["allowedNetworks", "authorities", "tokenFile"].contains(where: reader.has) {
                reader.note("has keys, so nothing is fetched: remove allowedNetworks, authorities and tokenFile")
            } else if reader.has("tokenFile"), !reader.has("authorities") {
                reader.miss(
                    "authorities",
                    "is missing: the token is sent only to servers that these CAs verify"
                )
            }
            if checksFiles { checkFiles(of: issuer, reader) }
            guard issuer.url.hasPrefix("https://"), HTTPClientRequest(method: "GET", url: issuer.url) != nil else {
                reader.note("must be the https URL that tokens have as iss", at: reader.value("url"), key: "url")
                return nil
            }
            if !urls.insert(issuer.url).inserted { reader.note("is listed twice", at: reader.value("url"), key: "url") }
            return issuer
        }
    }

    private static func client(_ reader: ConfigurationReader, checksFiles: Bool) -> ConsoleClient {
        defer { reader.finish() }
        let id: String? = reader.string("clientId")
        if let id, id.isEmpty || id.utf8.count > 255 || id.contains("${") {
            reader.note("must have 1 to 255 characters, without ${", key: "clientId")
        } else if !reader.has("clientId") {
            reader.miss("clientId")
        }
        var client: ConsoleClient = ConsoleClient(id: id ?? "")
        client.secretFile = path("clientSecretFile", reader)
        client.scopes = reader.strings("scopes")
        if checksFiles, let file = client.secretFile, access(file, R_OK) != 0 {
            reader.note("names a file that cannot be read", key: "clientSecretFile")
        }
        return client
    }

    private static func keys(_ reader: ConfigurationReader) -> WebKeySet? {
        guard let text = reader.string("keys") else { return nil }
        if let keys = WebKeySet(parsing: Array(text.utf8)), !keys.isEmpty { return keys }
        let complaint = "must be the text of a JSON Web Key Set with a signing key: RSA of 2048 to 8192 bits, or EC"
        reader.note(complaint, at: reader.value("keys"), key: "keys")
        return nil
    }

    private static func path(_ key: String, _ reader: ConfigurationReader) -> String? {
        guard let path = reader.string(key) else { return nil }
        if path.hasPrefix("/") { return path }
        reader.note("must be an absolute path, the same on all members of a cell", at: reader.value(key), key: key)
        return nil
    }

    private static func checkFiles(of issuer: IssuerSettings, _ reader: ConfigurationReader) {
        if let file = issuer.tokenFile, access(file, R_OK) != 0 {
            reader.note("names a file that cannot be read", at: reader.value("tokenFile"), key: "tokenFile")
        }
        guard let file = issuer.authorities else { return }
        do throws(TLSError) {
            _ = try TLSContext(role: .client, configuration: .web(authorityFile: file))
        } catch {
            reader.note("cannot be used: \(error)", at: reader.value("authorities"), key: "authorities")
        }
    }
}
