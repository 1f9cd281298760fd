import Backups
import Foundation

/// What a further cell of a group needs of the first one, so that the same kits and the same bucket cover it.
///
/// It travels under the first cell's sealing key, so an admin token alone reveals nothing of it.
package struct BackupHandover: Codable, Equatable, Sendable {
    package struct Offsite: Codable, Equatable, Sendable {
        package let url: String
        /// Both are nil for a directory.
        package let endpoint: String?
        package let region: String?
        /// Both are nil for a directory, and if the credentials are temporary.
        package let accessKeyId: String?
        package let secretAccessKey: String?
        /// As PEM text.
        package let roots: String?
        package let retentionDays: Int
        package let intervalSeconds: Int
        package let standby: [String]

        fileprivate init(_ settings: OffsiteSettings) throws {
            let bucket: BucketSettings = settings.bucket
            var isS3: Bool = false
            if case .s3 = bucket.url { isS3 = true }
            let key: NodeConfiguration.Service.Credentials? = bucket.credentials.flatMap {
                $0.sessionToken == nil ? $0 : nil
            }
            url = bucket.url.description
            endpoint = bucket.endpoint
            region = isS3 ? bucket.region : nil
            accessKeyId = key?.id
            secretAccessKey = key?.secret
            roots = key == nil ? nil : try bucket.roots.map { try TextFile.read($0) }
            retentionDays = Int(settings.retention.components.seconds / 86_400)
            intervalSeconds = Int(settings.interval.components.seconds)
            standby = settings.standby
        }
    }

    package let kits: [KitRecipient]
    /// Nil while the offsite backup is off.
    package let offsite: Offsite?

    private static let purpose: String = "a further cell of the group"

    package init(kits: [KitRecipient], offsite: OffsiteSettings?) throws {
        self.kits = kits
        self.offsite = try offsite.map(Offsite.init)
    }

    /// `configuration` is the file of any member of the cell that has sealed it.
    package init(opening sealed: String, with configuration: String) throws {
        self = try CanonicalJSON.decode(Self.key(of: configuration).open(sealed, keyID: Self.purpose).utf8)
    }

    package func sealed(for configuration: String) throws -> String {
        try Self.key(of: configuration).seal(CanonicalJSON.encode(self), keyID: Self.purpose)
    }

    private static func key(of file: String) throws -> SealingKey {
        let environment: [String: String] = TenantFiles.environment(ProcessInfo.processInfo.environment, beside: file)
        let reading: ConfigurationFile.Reading =
            try ConfigurationFile.read(ConfigurationFile.text(file), file: file, environment: environment)
        guard let key: SealingKey = reading.configuration.endpoints.sealing else {
            throw RecoveryFailure("\(file) names no sealing key that can be read")
        }
        return key
    }
}
