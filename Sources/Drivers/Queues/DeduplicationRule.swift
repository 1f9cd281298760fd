import SansIO
import StorePorts

/// How a FIFO queue recognizes a repeated message, whoever sends it (spec: control §13.3).
package struct DeduplicationRule {
    private let isByGroup: Bool
    private let sha256: ([UInt8]) -> [UInt8]

    package init(of attributes: QueueAttributes, sha256: @escaping ([UInt8]) -> [UInt8]) {
        isByGroup = attributes.deduplicatesByGroup
        self.sha256 = sha256
    }

    /// The id that `ContentBasedDeduplication` gives a message.
    package func id(ofBody body: [UInt8]) -> String {
        let digits: [UInt8] = sha256(body).flatMap { [Hexadecimal.digit($0 >> 4), Hexadecimal.digit($0 & 15)] }
        return String(decoding: digits, as: UTF8.self)
    }

    /// What the repetitions of a message have in common.
    package func digest(of id: String, in group: String) -> WordPair {
        // The zero byte, which no id contains, separates the group.
        let scope: [UInt8] = isByGroup ? Array(group.utf8) + [0] : []
        let bytes: [UInt8] = sha256(scope + Array(id.utf8))
        let words: [UInt64] = [bytes[..<8], bytes[8..<16]].map { $0.reduce(UInt64(0)) { $0 << 8 | UInt64($1) } }
        return WordPair(words[0], words[1])
    }
}

extension QueueState {
    /// Reads a message of this queue. As on AWS, the deduplication id of a dead letter is its message id, so that its source does not
    /// take a copy for a repetition.
    func content(of encoded: [UInt8]) -> QueueMessageContent? {
        guard var content = QueueMessageContent(encoded: encoded, likelyHome: arn) else { return nil }
        if content.deduplicationID != nil, !isKept, content.home != arn {
            content.deduplicationID = content.id.description
        }
        return content
    }
}
