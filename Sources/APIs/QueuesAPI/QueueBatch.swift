import AWSWire
import EventModel
import Queues
import SansIO

/// The entries of a batch operation with their results (spec: control §13.6).
struct QueueBatch {
    /// One entry of a request.
    struct Entry {
        var id: String
        var input: QueueInput
    }

    /// The entries in order.
    let entries: [Entry]
    private var outcomes: [Result<JSONObject, AWSError>?]

    /// Reads and checks the `Entries` of a request; `shape` is the name of an entry in error texts.
    init(_ input: QueueInput, shape: String, limit: Int = 10) throws(AWSError) {
        let objects = try input.objects("Entries") ?? []
        guard !objects.isEmpty else {
            throw AWSError(.emptyBatch, "There should be at least one \(shape) in the request.")
        }
        guard objects.count <= limit else {
            throw AWSError(
                .tooManyEntriesInBatch,
                "Maximum number of entries per request are \(limit). You have sent \(objects.count)."
            )
        }
        var entries: [Entry] = []
        entries.reserveCapacity(objects.count)
        var ids: Set<TextKey> = []
        for (index, object) in objects.enumerated() {
            let input = QueueInput(object)
            guard let id = try input.string("Id") else { throw QueueInput.missing("\(shape).\(index + 1).Id") }
            guard (1...80).contains(id.utf8.count), id.utf8.allSatisfy(Self.isIDByte) else {
                throw AWSError(
                    .invalidBatchEntryID,
                    "A batch entry id can only contain alphanumeric characters, hyphens and underscores. "
                        + "It can be at most 80 letters long."
                )
            }
            // For ten entries, a search is quicker than a set.
            let isRepeated: Bool =
                objects.count <= 10 ? entries.contains { $0.id == id } : !ids.insert(TextKey(id)).inserted
            guard !isRepeated else {
                throw AWSError(.batchEntryIDsNotDistinct, "Id \(id) repeated.")
            }
            entries.append(Entry(id: id, input: input))
        }
        self.entries = entries
        outcomes = Array(repeating: nil, count: entries.count)
    }

    /// Declares a batch operation. It needs the action of its single form, and the query protocol names its lists after it.
    static func operation(
        of single: String,
        on queue: Resolver<Queue?>,
        entry members: [WireMember] = []
    ) -> AWSOperation<Queue?, Void> {
        AWSOperation(
            "\(single)Batch",
            action: single,
            on: queue,
            audit: .data,
            input: [WireMember("Entries", as: "\(single)BatchRequestEntry", .list(.structure(members)))],
            output: [
                WireMember("Successful", as: "\(single)BatchResultEntry", .list(.structure([]))),
                WireMember("Failed", as: "BatchResultErrorEntry", .list(.structure([]))),
            ]
        )
    }

    /// Letters, digits, `-`, `_`.
    static func isIDByte(_ byte: UInt8) -> Bool {
        TextPattern.isNameByte(byte) && byte != UInt8(ascii: ".")
    }

    /// Records that an entry failed; throws when the whole request is malformed.
    mutating func fail(_ index: Int, _ error: AWSError) throws(AWSError) {
        guard error.kind != .serialization else { throw error }
        outcomes[index] = .failure(error)
    }

    /// Records that an entry failed while the operation ran.
    mutating func note(_ index: Int, _ error: AWSError) {
        outcomes[index] = .failure(error)
    }

    /// Records that an entry succeeded, with the members of its answer beside its id.
    mutating func succeed(_ index: Int, _ members: JSONObject = [:]) {
        outcomes[index] = .success(members)
    }

    /// The answer, which has each entry in one of its two lists. An empty list is left out, because clients ask whether
    /// `Failed` is there (spec: control §13.3).
    var output: JSONObject {
        var successful: [JSONValue] = []
        successful.reserveCapacity(entries.count)
        var failed: [JSONValue] = []
        for (entry, outcome) in zip(entries, outcomes) {
            switch outcome {
            case .success(let members)?:
                let id = JSONObject.Member(key: "Id", value: .string(entry.id))
                successful.append(.object(JSONObject(members.members.isEmpty ? [id] : [id] + members.members)))
            case .failure(let error)?:
                failed.append(
                    .object([
                        "Id": .string(entry.id),
                        "SenderFault": .bool(error.kind.fault == .sender),
                        "Code": .string(error.kind.queryCode),
                        "Message": .string(error.message),
                    ])
                )
            case nil: break
            }
        }
        var output: JSONObject = [:]
        if !successful.isEmpty { output["Successful"] = .array(successful) }
        if !failed.isEmpty { output["Failed"] = .array(failed) }
        return output
    }
}

extension Queue {
    /// The most messages of one receive, deletion or change of visibility.
    var maximumBatch: Int { attributes.isPull ? PullQueue.maximumBatch : 10 }
}
