import Archiving
import Assembly
import NodeSupport
import Router
import SansIO
import StorePorts

/// `/archives/export` and `/archives/import`, which `busbar archive` asks. Events are lines of JSON; the first line of a body
/// is an object about the others.
struct ArchiveEndpoints {
    let node: AssembledNode
    var router: EventRouter { node.router }

    func serve(_ routes: AdminDispatcher) {
        routes.serve(\.exportEvents, export)
        routes.serve(\.importEvents, importEvents)
        routes.serve(\.archivesNamed) { name, reply in
            try AccountEndpoints.requireServing(router)
            reply.send(
                ArchiveNamesView(
                    arns: router.catalog.state.archives.keys.filter { $0.name == name }.map(\.arn).sorted()
                )
            )
        }
    }

    /// Finds an archive by its ARN, or by a name that only one archive of this cell has.
    static func find(_ text: String, in state: CatalogState) throws -> ArchiveAddress {
        if let address = ArchiveAddress(arn: text), state.archive(address) != nil { return address }
        let found = state.archives.keys.filter { $0.name == text }.sorted { $0.arn < $1.arn }
        guard let first = found.first else { throw AdminRefusal("Archive \(text) does not exist.") }
        guard found.count == 1 else {
            let names = found.prefix(10).map(\.arn).joined(separator: ", ")
            throw AdminRefusal("There are several archives with the name \(text). Name one by its ARN: \(names)")
        }
        return first
    }

    private func export(_ input: ExportInput, _ reply: AdminReply<EventLines<ExportHead>>) throws {
        let state = router.catalog.state
        guard let archive = state.archive(try Self.find(input.archive ?? "", in: state)) else { return }
        node.archives.exportEvents(
            of: archive,
            from: Timestamp(milliseconds: Int64(input.from ?? .min)),
            before: input.before.map { Timestamp(milliseconds: Int64($0)) } ?? .distantFuture,
            after: input.cursor
        ) { result in
            switch result {
            case .failure(let error): reply.refuse(error.reason, status: 500)
            case .success(let page):
                let head = ExportHead(damage: page.damage, cursor: page.cursor?.description)
                reply.send(EventLines(head: head, events: Self.lines(page)[...]))
            }
        }
    }

    private static func lines(_ page: ArchivePage) -> [UInt8] {
        var body: [UInt8] = []
        body.reserveCapacity(page.events.reduce(0) { $0 + $1.envelopeBytes + 1 })
        for event in page.events {
            // Outside of strings, which have none, the end of a line is only white space.
            let envelope: [UInt8] = event.envelope
            let hasLines = envelope.contains { $0 == 0x0A || $0 == 0x0D }
            body += hasLines ? envelope.map { $0 == 0x0A || $0 == 0x0D ? 0x20 : $0 } : envelope
            body.append(0x0A)
        }
        return body
    }

    private func importEvents(_ input: EventLines<ImportHead>, _ reply: AdminReply<ImportView>) throws {
        node.archives.importEvents(
            input.events.split(separator: 0x0A, omittingEmptySubsequences: false),
            firstLine: min(max(1, input.head.firstLine ?? 1), 1 << 40),
            into: try Self.find(input.head.archive ?? "", in: router.catalog.state)
        ) { result in
            switch result {
            case .failure(let fault): reply.refuse(fault.text)
            case .success(let count): reply.send(ImportView(events: count))
            }
        }
    }
}
