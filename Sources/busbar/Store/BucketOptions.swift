import ArgumentParser
import Foundation
import NodeSettings
import Synchronization

/// How a command reaches an S3 bucket. No option takes the secret itself, because other users can read command lines.
struct BucketOptions: ParsableArguments {
    @Option(help: "The URL of an S3-compatible store, such as https://minio.example.com:9000; by default Amazon S3.")
    var endpoint: String?

    @Option(help: "The bucket's region, which Amazon S3 requires.")
    var region: String?

    @Option(help: "The id of the bucket's access key; by default AWS_ACCESS_KEY_ID.")
    var accessKeyId: String?

    @Option(help: "A file with the secret of that key, such as /dev/stdin; by default AWS_SECRET_ACCESS_KEY.")
    var secretFile: String?

    @Option(help: "A PEM file with the CAs to trust for the store; by default the system's.")
    var roots: String?

    var isGiven: Bool { [endpoint, region, accessKeyId, secretFile, roots].contains { $0 != nil } }

    func validate() throws {
        guard secretFile == nil || accessKeyId != nil else {
            throw ValidationError("--secret-file needs --access-key-id.")
        }
    }

    /// The key in the options or, if `usesEnvironment`, that in the environment.
    func key(usesEnvironment: Bool) throws -> ClientKey? {
        let environment: [String: String] = ProcessInfo.processInfo.environment.filter { !$0.value.isEmpty }
        guard let id = accessKeyId ?? (usesEnvironment ? environment["AWS_ACCESS_KEY_ID"] : nil) else { return nil }
        if let secretFile {
            do { return ClientKey(id: id, secret: try Self.secret(in: secretFile)) } catch {
                throw BackupCommand.Failure(description: "The file of --secret-file cannot be read: \(error)")
            }
        }
        guard let secret = environment["AWS_SECRET_ACCESS_KEY"] else {
            throw ValidationError("The access key needs its secret: give --secret-file, or set AWS_SECRET_ACCESS_KEY.")
        }
        return ClientKey(id: id, secret: secret, sessionToken: environment["AWS_SESSION_TOKEN"])
    }

    /// A pipe can be read only once, and a command opens a bucket for each cell of a group.
    private static let pipedSecrets: Mutex<[String: String]> = Mutex([:])

    private static func secret(in file: String) throws -> String {
        if let known: String = pipedSecrets.withLock({ $0[file] }) { return known }
        let secret: String = try SecretFile(file).secret
        if !TextFile.isRegular(file) { pipedSecrets.withLock { $0[file] = secret } }
        return secret
    }

    /// The bucket at a URL. The options override `base`, which overrides the environment: that may have the key of a tenant.
    func settings(for url: BucketURL, base: BucketSettings?) throws -> BucketSettings {
        var settings: BucketSettings = BucketSettings(url: url)
        guard case .s3 = url else {
            guard !isGiven else {
                throw ValidationError("An endpoint, a region and credentials are only for an s3:// URL.")
            }
            return settings
        }
        let given: String? = try endpoint.map { text in
            guard let checked = BucketSettings.endpoint(text) else {
                throw ValidationError("--endpoint must be a URL like https://minio.example.com:9000.")
            }
            return checked
        }
        var isLocated: Bool = given != nil || region != nil
        if let base, case .s3 = base.url, given == nil || given == base.endpoint {
            settings = base
            settings.url = url
            isLocated = true
        }
        guard isLocated else { throw ValidationError("Give --region for Amazon S3, or --endpoint for another store.") }
        guard region.map(BucketSettings.isRegion) != false else {
            throw ValidationError("--region must be the name of a region, like us-east-1.")
        }
        settings.proxy = base?.proxy ?? settings.proxy
        settings.endpoint = given ?? settings.endpoint
        settings.region = region ?? settings.region
        settings.roots = roots.map { URL(fileURLWithPath: $0).path } ?? settings.roots
        if let key = try key(usesEnvironment: settings.credentials == nil) { settings.use(key) }
        guard settings.credentials != nil else {
            throw ValidationError(
                "\(url) needs credentials: give --access-key-id and --secret-file, or set AWS_ACCESS_KEY_ID and "
                    + "AWS_SECRET_ACCESS_KEY."
            )
        }
        return settings
    }
}
