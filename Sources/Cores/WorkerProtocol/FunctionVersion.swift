import EventModel
import SansIO

/// A stored zip. Versions with the same code share it.
package struct FunctionCode: Sendable, Equatable {
    package static let maximumZipBytes: Int = 50 << 20

    /// Unique within the function.
    package var id: String
    /// In base64, like `CodeSha256`.
    package var sha256: String
    package var size: Int

    package init(id: String, sha256: String, size: Int) {
        self.id = id
        self.sha256 = sha256
        self.size = size
    }
}

/// The code and configuration of `$LATEST` or of a published version.
package struct FunctionVersion: Sendable, Equatable {
    package static let latest: String = "$LATEST"

    package var code: FunctionCode
    /// The configuration, in the fields of Lambda's API.
    package var settings: JSONObject
    /// Changes with the code and the settings. A published version keeps that of `$LATEST`.
    package var revision: String
    package var modified: Timestamp

    package init(code: FunctionCode, settings: JSONObject, revision: String, modified: Timestamp) {
        self.code = code
        self.settings = settings
        self.revision = revision
        self.modified = modified
    }

    package var role: String { settings["Role"]?.string ?? "" }
    /// The ARN of the dead-letter queue or topic.
    package var deadLetterTarget: String? { settings["DeadLetterConfig"]?.object?["TargetArn"]?.string }
    package var timeout: Duration { .seconds(min(900, max(1, settings["Timeout"]?.integer ?? 3))) }

    /// The number that a qualifier names; nil for `$LATEST` and aliases.
    package static func number(_ qualifier: String) -> Int? {
        Int(qualifier).flatMap { $0 > 0 && String($0) == qualifier ? $0 : nil }
    }

    package var json: JSONValue {
        .object([
            "code": .string(code.id), "sha256": .string(code.sha256), "size": .integer(code.size),
            "settings": .object(settings), "revision": .string(revision), "modified": .integer(modified.milliseconds),
        ])
    }
}

extension FunctionVersion {
    package init?(_ object: JSONObject) {
        guard let id = object["code"]?.string, let hash = object["sha256"]?.string, let size = object["size"]?.integer,
            let settings = object["settings"]?.object, let revision = object["revision"]?.string,
            let modified = object["modified"]?.integer
        else { return nil }
        self.init(
            code: FunctionCode(id: id, sha256: hash, size: size),
            settings: settings,
            revision: revision,
            modified: Timestamp(milliseconds: Int64(modified))
        )
    }
}
