import EventModel
import JSONRecords
import NodeSupport
import SansIO
import StorePorts

/// Events as lines of JSON, after a line about them.
package struct EventLines<Head: JSONFields>: AdminInput, AdminOutput, TextMessage {
    /// As with JSON, a page in a browser cannot send this type to another origin.
    package static var mediaType: String { "application/x-ndjson" }

    package let head: Head
    package let events: ArraySlice<UInt8>

    package init(head: Head, events: ArraySlice<UInt8>) { (self.head, self.events) = (head, events) }

    private init?(_ body: [UInt8]) {
        let first = body.prefix { $0 != 0x0A }
        guard let object = JSONObject(untrusted: Array(first)), let head = try? Head(json: object) else {
            return nil
        }
        self.init(head: head, events: body.dropFirst(first.count + 1))
    }

    package init(_ request: HTTPRequest, rest: String) throws {
        guard request.mediaType.is(Self.mediaType), let lines = Self(request.body) else {
            throw AdminRefusal(
                #"the body must be lines of JSON, sent as \#(Self.mediaType); the first is {"archive": ARCHIVE}"#
            )
        }
        self = lines
    }

    package init(response: HTTPResponse) throws {
        guard response.body.contains(0x0A), let lines = Self(response.body) else { throw RecordDecoder.Mismatch() }
        self = lines
    }

    private var bytes: [UInt8] { JSONValue.object(head.json).bytes + [0x0A] + events }
    package var payload: (type: String, bytes: [UInt8])? { (Self.mediaType, bytes) }
    package var parameters: JSONObject? { head.json }
    package var response: HTTPResponse {
        .init(status: 200, headers: [HTTPField("content-type", Self.mediaType)], body: bytes)
    }
}

package struct ExportInput: AdminBody {
    package static func object(in request: HTTPRequest) -> JSONObject? { request.jsonBody ?? [:] }
    package var archive, after: String?
    package var from, before: Int?

    var cursor: ArchiveCursor? { after.flatMap { ArchiveCursor($0) } }
}

package struct ExportHead: JSONFields {
    package var damage: [String]
    package var cursor: String?
}

package struct ImportHead: JSONFields {
    package var archive: String?
    package var firstLine: Int?
}

package struct ImportView: AdminView {
    package var events: Int
}

package struct ReplayInput: AdminBody {
    package static let usage: String = usage(#"{"archive": ARCHIVE, "from": MILLISECONDS, "before": MILLISECONDS}"#)
    package var archive: String
    package var from, before: Int64
    package var dryRun: Bool?
    package var rules: [String]?
    package var bus, pattern, name: String?
    package var rate: Int?
}

package struct ReplayView: AdminView {
    /// A row of a dry run. The target of a rule's own row is empty.
    package struct Match: JSONFields {
        package var rule, target: String
        package var events: Int
    }

    package var name, path, bus, state: String
    package var isOver: Bool
    package var percent: Int
    /// Nil only where a command shows a tenant's replay, of which AWS's API has no counts.
    package var events, refused, damaged: Int?
    package var reason, time: String?
    package var matches: [Match]?
}
