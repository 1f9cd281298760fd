import HTTP2
import SansIO

/// HTTP/1.1 on one connection of a client, with one request at a time.
final class HTTP1Client {
    /// The request that waits for its answer, and what has come of the answer.
    private var exchange: (stream: ClientStream, reader: AnswerReader)?
    private let budget: ByteBudget?
    private var held: HeldBytes?

    /// `budget` counts an incomplete answer.
    init(budget: ByteBudget?) { self.budget = budget }

    /// True while an answer is incomplete.
    var isInsideAnswer: Bool { exchange?.reader.hasBegun ?? false }

    /// Sends a request; no other may be open.
    func send(_ stream: ClientStream, on connection: ClientConnection) {
        let shard = connection.shard
        let request = stream.request
        let limits = AnswerReader.Limits(
            headerBytes: shard.http2.maximumHeaderListBytes,
            fields: shard.http2.maximumHeaderCount,
            bodyBytes: connection.bodyLimit(of: stream)
        )
        let isHead = request.method == "HEAD"
        exchange = (stream, AnswerReader(isHead: isHead, needsFields: !stream.ignoresFields, limits: limits))
        shard.header.write(request)
        connection.send(shard.header.bytes, request.body)
        stream.forgetBody()
    }

    /// Takes bytes from the server.
    func receive(_ bytes: UnsafeRawBufferPointer, on connection: ClientConnection) {
        guard let stream = exchange?.stream, !connection.holdsRequest else {
            return giveUp(connection, "responded without a request")
        }
        do {
            let used = try exchange?.reader.take(bytes)
            guard exchange?.reader.isComplete == true else {
                announceSuccess(to: stream)
                return holdAnswer(on: connection)
            }
            // What follows an answer belongs to no request, and must not be taken for the next answer.
            endIfComplete(on: connection, isLast: used != bytes.count)
        } catch {
            switch error {
            case .invalid(let text):
                announceSuccess(to: stream)
                giveUp(connection, "broke HTTP/1.1: \(text)")
            case .tooLong:
                // The server works; only this answer is not taken.
                connection.noteAnswer()
                let limit = connection.bodyLimit(of: stream)
                giveUp(
                    connection,
                    "sent a response of more than \(limit) bytes",
                    status: exchange?.reader.response.status
                )
            }
        }
    }

    private func announceSuccess(to stream: ClientStream) {
        guard stream.ignoresFields, exchange?.reader.hasHeader == true, let status = exchange?.reader.response.status,
            status / 100 == 2
        else { return }
        stream.receiveHead(HTTPResponse(status: status))
    }

    private func holdAnswer(on connection: ClientConnection) {
        guard budget?.holdResponse(of: exchange?.reader.bufferedBytes ?? 0, in: &held) == false else { return }
        let status: Int = exchange.take()?.reader.response.status ?? 0
        held = nil
        connection.noteAnswer()
        connection.close(.noMemory(forResponseOf: connection.target, status: status))
    }

    /// The server has closed its side, which can be the end of an answer.
    func receiveEnd(on connection: ClientConnection) {
        if exchange?.reader.takeEnd() == true { endIfComplete(on: connection, isLast: true) }
    }

    private func endIfComplete(on connection: ClientConnection, isLast: Bool) {
        guard exchange?.reader.isComplete == true, let (stream, reader) = exchange.take() else { return }
        held = nil
        connection.answered(stream, reader.response, isLast: isLast || reader.closesAfter)
    }

    /// Closes the connection, because nothing valid can follow.
    private func giveUp(_ connection: ClientConnection, _ what: String, status: Int? = nil) {
        exchange = nil
        var failure = connection.lost("\(connection.target.endpoint) \(what)", .broken)
        failure.status = status
        connection.close(failure)
    }
}
