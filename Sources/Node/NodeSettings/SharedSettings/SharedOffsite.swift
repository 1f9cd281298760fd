import EventModel
import Foundation
import Replication
import SansIO

/// The offsite backup as one node would run it: the settings of the cell state, with credentials from its file or from the state.
package struct SharedOffsite: Sendable {
    /// Nil if the backup is off. It may lack credentials, so that uploads fail visibly.
    package private(set) var settings: OffsiteSettings?
    /// Why this node cannot upload.
    package private(set) var problem: String?
    /// Whether the credentials are those of the node's own file.
    package private(set) var usesOwnFile: Bool = false
    /// Likely mistakes in the settings.
    private(set) var warnings: [String] = []

    static let names: [String] = SharedSettings.values.filter(SettingKey.isOffsite)
    /// The settings that say how the backup is kept, as opposed to where.
    private static let policy: [String] = names.filter { !SettingKey.location.contains($0) }

    /// A start takes these even from an earlier version of the file, so that a copy of a node can be kept out of the bucket.
    static let locationKeys: [String] = SettingKey.location.map(SettingKey.entry)

    /// Writes the CAs of the bucket to the data directory, if the state has any.
    package init(_ state: CellState, own: NodeConfiguration) {
        guard state.sharesOffsite else {
            settings = own.offsite
            usesOwnFile = true
            return
        }
        guard let url = Self.url(in: state) else { return }
        // Edits of two files can merge into a directory with an endpoint.
        let names: [String] = url.hasPrefix("file:") ? [SettingKey.offsiteURL] + Self.policy : Self.names
        do {
            try read(names.map { Setting(name: $0, value: state.value(of: $0)) }, own: own)
            try addCredentials(state.ledger.bucketAccess, own: own)
        } catch {
            problem = problem ?? "it cannot use the cell's credentials for \(url): \(error)"
        }
    }

    private mutating func read(_ values: [Setting], own: NodeConfiguration) throws {
        let problems = ConfigurationReader.Problems(folder: FileFolder(of: "/"))
        let root = ConfigurationReader(try SharedSettings.document(with: values), path: "", problems: problems)
        let reader: OffsiteReader = OffsiteReader(data: own.dataDirectory, environment: [:], proxy: own.proxy)
        settings = root.nested("offsite").flatMap { reader.settings($0, needsCredentials: false) }
        problem = problems.remarks.first?.description
        warnings = problems.warnings
    }

    private mutating func addCredentials(_ sealed: String?, own: NodeConfiguration) throws {
        guard var bucket = settings?.bucket else { return }
        if let local = own.offsite?.bucket, local.url == bucket.url {
            bucket = local
            usesOwnFile = local.credentials != nil
        } else if case .directory = bucket.url {
            return
        } else if let sealed {
            try SealedBucketKey(opening: sealed, for: bucket, with: own.endpoints.sealing)
                .complete(&bucket, in: own.dataDirectory)
        } else if let local = own.offsite?.bucket, local.endpoint == bucket.endpoint, local.credentials != nil {
            bucket.credentials = local.credentials
            bucket.roots = local.roots
            usesOwnFile = true
        } else {
            problem = problem ?? "it has no credentials for \(bucket.url): give them to `busbar backup enable`"
        }
        settings?.bucket = bucket
    }

    package static func url(in state: CellState) -> String? {
        guard let text = state.value(of: SettingKey.offsiteURL) else { return nil }
        // The reader of the section reports a value that is no JSON.
        do { return try JSONValue(parsing: text).string ?? text } catch { return text }
    }

    /// The settings that say where a bucket is.
    static func location(url: BucketURL?, endpoint: String?, region: String?) -> [Setting] {
        zip(SettingKey.location, [url?.description, endpoint, region]).map { name, text in
            Setting(name: name, value: text.map { JSONValue.string($0).text })
        }
    }

    static func location(of bucket: BucketSettings?) -> [Setting] {
        guard let bucket, case .s3 = bucket.url else { return location(url: bucket?.url, endpoint: nil, region: nil) }
        return location(url: bucket.url, endpoint: bucket.endpoint, region: bucket.region)
    }
}
