import Foundation
import SansIO

/// Reads the section `encryption`. It calls no key holder.
struct EncryptionReader {
    /// The data directory.
    let data: String?
    let environment: [String: String]

    private static let maximumPreviousKeys: Int = 4
    private static let serviceAccountToken: String = "/var/run/secrets/kubernetes.io/serviceaccount/token"

    /// Whether the file has `encryption: {enabled: false}`.
    static func isTurnedOff(in root: ConfigurationReader) -> Bool {
        root.nested("encryption", expecting: "rootKey")?.bool("enabled") == false
    }

    func read(_ root: ConfigurationReader) -> EncryptionSettings? {
        guard let reader = root.nested("encryption", expecting: "rootKey") else { return nil }
        defer { reader.finish() }
        if reader.bool("enabled") == false {
            for key in ["rootKey", "previousRootKeys"] where reader.has(key) {
                reader.note("cannot be combined with enabled: false; an encrypted store stays encrypted", key: key)
            }
            return nil
        }
        let previous = reader.list("previousRootKeys").compactMap(source)
        if previous.count > Self.maximumPreviousKeys {
            reader.note("may have at most \(Self.maximumPreviousKeys) entries", key: "previousRootKeys")
        }
        let current = reader.nested("rootKey", expecting: "file, vault or awsKms")
        if current == nil { reader.miss("rootKey") }
        var settings: EncryptionSettings? = current.flatMap(source).map {
            .init(rootKey: $0, previousRootKeys: previous)
        }
        settings?.secrets = RotatedSecrets(root)
        return settings
    }

    private func source(_ reader: ConfigurationReader) -> RootKeySource? {
        defer { reader.finish() }
        guard hasOne(of: ["file", "vault", "awsKms"], reader) else { return nil }
        return file(reader) ?? reader.nested("vault").flatMap(vault) ?? reader.nested("awsKms").flatMap(kms)
    }

    private func file(_ reader: ConfigurationReader) -> RootKeySource? {
        guard let path = secretFile("file", reader) else { return nil }
        do {
            if Set(try RootKeySource.key(inFile: path)).count < 8 {
                reader.warn("has a key that is not random: rotate to one from `openssl rand -hex 32`", key: "file")
            }
        } catch { reader.note("cannot be used: \(error)", key: "file") }
        let resolved = { (path: String) in URL(fileURLWithPath: path).resolvingSymlinksInPath().path }
        if let data, resolved(path).hasPrefix(resolved(data) + "/") {
            reader.note("must be outside the data directory, whose copies would contain the key", key: "file")
        }
        return .file(path)
    }

    private func vault(_ reader: ConfigurationReader) -> RootKeySource? {
        defer { reader.finish() }
        for key in ["url", "key"] where !reader.has(key) { reader.miss(key) }
        let (url, key) = (url("url", reader, like: "https://vault.example.com:8200"), name("key", reader))
        let (mount, namespace) = (name("mount", reader) ?? "transit", name("namespace", reader))
        let authorities = reader.file("authorities")
        guard let login = login(reader), let url, let key else { return nil }
        return .vault(
            .init(url: url, mount: mount, key: key, namespace: namespace, authorities: authorities, login: login)
        )
    }

    private func login(_ vault: ConfigurationReader) -> RootKeySource.VaultLogin? {
        guard hasOne(of: ["tokenFile", "appRole", "kubernetes"], vault) else { return nil }
        if let reader = vault.nested("appRole") {
            defer { reader.finish() }
            for key in ["roleId", "secretIdFile"] where !reader.has(key) { reader.miss(key) }
            let (mount, secret) = (name("mount", reader) ?? "approle", secretFile("secretIdFile", reader))
            guard let role = reader.string("roleId"), let secret else { return nil }
            return .appRole(mount: mount, roleID: role, secretFile: secret)
        }
        if let reader = vault.nested("kubernetes") {
            defer { reader.finish() }
            if !reader.has("role") { reader.miss("role") }
            let mount = name("mount", reader) ?? "kubernetes"
            let token = reader.file("tokenFile") ?? Self.serviceAccountToken
            return reader.string("role").map { .kubernetes(mount: mount, role: $0, tokenFile: token) }
        }
        return secretFile("tokenFile", vault).map { .token(file: $0) }
    }

    private func kms(_ reader: ConfigurationReader) -> RootKeySource? {
        defer { reader.finish() }
        for key in ["arn", "key"] where !reader.has(key) { reader.miss(key) }
        let endpoint = url("endpoint", reader, like: "https://kms.us-east-1.amazonaws.com")
        let authorities = reader.file("authorities")
        let credentials = reader.nested("key").flatMap { ServiceReader.readCredentials($0, environment) }
        guard let arn = reader.string("arn") else { return nil }
        // An alias could be pointed at another key, and the store would no longer open.
        guard let match = arn.wholeMatch(of: #/arn:([a-z-]+):kms:([a-z0-9-]+):[0-9]{12}:key/[A-Za-z0-9-]+/#) else {
            reader.note("must be the ARN of a key, not an alias: arn:aws:kms:REGION:ACCOUNT:key/ID", key: "arn")
            return nil
        }
        let domain = ["aws": "amazonaws.com", "aws-us-gov": "amazonaws.com", "aws-cn": "amazonaws.com.cn"][match.1]
        guard let endpoint = endpoint ?? domain.map({ "https://kms.\(match.2).\($0)" }) else {
            reader.miss("endpoint")
            return nil
        }
        return credentials.map {
            .awsKms(
                .init(arn: arn, region: String(match.2), endpoint: endpoint, authorities: authorities, credentials: $0)
            )
        }
    }

    private func hasOne(of keys: [String], _ reader: ConfigurationReader) -> Bool {
        if keys.count(where: reader.has) == 1 { return true }
        reader.note("needs exactly one of \(keys.joined(separator: ", "))", unless: keys.map(reader.name))
        return false
    }

    private func secretFile(_ key: String, _ reader: ConfigurationReader) -> String? {
        guard let path = reader.file(key) else { return nil }
        reader.warnOfReaders(path, key: key)
        return path
    }

    private func url(_ key: String, _ reader: ConfigurationReader, like example: String) -> String? {
        guard let text = reader.string(key) else { return nil }
        guard let request = HTTPClientRequest(method: "POST", url: text), request.target == "/" else {
            reader.noteURL(key, like: example)
            return nil
        }
        if request.scheme != .https, !HostCheck.isLoopback(request.host) {
            reader.note(
                "must begin with https:// unless it is a loopback address, because keys are sent there",
                key: key
            )
        }
        return "\(request.scheme.rawValue)://\(request.authority)"
    }

    /// A name that becomes part of a request's path or header.
    private func name(_ key: String, _ reader: ConfigurationReader) -> String? {
        guard let segments = reader.string(key)?.split(separator: "/") else { return nil }
        if segments.isEmpty || segments.contains(where: { $0.wholeMatch(of: #/[A-Za-z0-9_][A-Za-z0-9_.-]*/#) == nil }) {
            reader.note("must be a name of letters, digits, '_', '-' and '.'", key: key)
        }
        return segments.joined(separator: "/")
    }
}
