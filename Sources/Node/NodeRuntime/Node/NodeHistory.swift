import AdminAPI
import EmbeddedStore
import Router
import SansIO
import StorePorts

/// Connects the router's history with its files, and with those of the other members of a cell. Whoever searches files does that
/// beside the shard.
package final class NodeHistory: HistoryPort {
    /// Asks the other members of the cell; nil for a lone node.
    package var others: MemberHistories?
    private let files: HistoryFiles
    private let side: any SidePort
    private var cipher: BlockCipher?
    private var isClosed = false

    /// Opens the history of a store; nil if it is to have no room.
    package init?(_ configuration: EmbeddedStoreConfiguration, side: any SidePort) throws {
        guard configuration.historyBytes > 0 else { return nil }
        self.side = side
        let settings = HistoryFiles.Settings(
            directory: configuration.directory + "/history",
            maximumBytes: configuration.historyBytes,
            // Everything else on the disk is more important.
            minimumFreeBytes: 3 * configuration.minimumFreeBytes
        )
        files = try HistoryFiles(settings) { HistoryKey.visit($0, $1) }
    }

    func encrypt(with cipher: BlockCipher) {
        self.cipher = cipher
        files.encrypt(with: cipher)
        others?.decrypt = { [side] findings, completion in
            side.run {
                EncryptedHistoryBlock.decrypt(findings, with: cipher)
            } then: {
                completion($0)
            }
        }
        others?.decryptPage = { [side] page, bytes, completion in
            side.run {
                EncryptedHistoryBlock.decrypt(page, with: cipher, bytes: bytes)
            } then: {
                completion($0)
            }
        }
    }

    package func add(_ block: [UInt8], to part: HistoryPart) { files.add(block, to: part) }

    package func find(
        _ keys: Set<UInt32>,
        in part: HistoryPart,
        within reservation: ReadReservation,
        completion: @escaping (HistoryFindings) -> Void
    ) {
        let completion: (HistoryFindings) -> Void = reservation.covering(completion)
        side.run { [files, cipher, bytes = reservation.bytes] in
            EncryptedHistoryBlock.decrypt(files.find(keys, in: part, bytes: bytes), with: cipher)
        } then: { [others] found in
            guard let others else { return completion(found) }
            others.complete(found, MemberHistoryQuestion(keys, in: part), completion: completion)
        }
    }

    package func read(
        _ scan: HistoryScan,
        within reservation: ReadReservation,
        completion: @escaping (HistoryPage) -> Void
    ) {
        let completion: (HistoryPage) -> Void = reservation.covering(completion)
        side.run { [files, cipher, node = others?.node ?? 0] in
            EncryptedHistoryBlock.decrypt(files.read(scan, as: node), with: cipher, bytes: scan.bytes)
        } then: { [others] page in
            guard let others else { return completion(page) }
            others.complete(page, scan, completion: completion)
        }
    }

    /// Answers the scan of another member of the cell.
    package func answerScan(_ request: HTTPRequest, _ reply: any HTTPReply) {
        guard let question = MemberHistoryScan(decoding: request.body) else {
            return reply.send(HTTPResponse(status: 400))
        }
        guard !isClosed else { return reply.send(HTTPResponse(status: 503)) }
        side.run { [files] in
            files.read(question.scan, as: question.node).encoded
        } then: {
            reply.send(HTTPResponse(status: 200, body: $0))
        }
    }

    /// Answers another member of the cell with what this one has written down.
    package func answer(_ request: HTTPRequest, _ reply: any HTTPReply) {
        guard let question = MemberHistoryQuestion(decoding: request.body) else {
            return reply.send(HTTPResponse(status: 400))
        }
        // The newest facts cannot be found any more. The process begins anew soon, and then has them.
        guard !isClosed else { return reply.send(HTTPResponse(status: 503)) }
        side.run { [files] in
            files.find(question.keys, in: question.part).encoded
        } then: {
            reply.send(HTTPResponse(status: 200, body: $0))
        }
    }

    func close() {
        isClosed = true
        files.close()
    }
}
