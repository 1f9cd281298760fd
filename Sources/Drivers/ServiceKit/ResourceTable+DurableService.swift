import EventModel
import PeerProtocol
import SansIO
import StorePorts

extension ResourceTable: DurableService {
    package var name: String { Record.kind.rawValue }
    package var format: UInt8 { Record.format }
    package var keyPrefixes: [String] { [prefix] }
    private var prefix: String { "\(name)/" }

    package func load(completion: @escaping StoreCompletion<[String]>) {
        storage.store.configuration(prefix: prefix, within: .nodeWithoutLimit) { [self] result in
            guard case .success(let entries) = result else { return completion(result.map { _ in [] }) }
            var skipped: [String] = []
            storage.clock.inPieces(entries[...], for: .node) { [self] entry in
                let key = ResourceKey(text: entry.key)
                if let key, let row = ResourceRow<Record>(decoding: entry.value) { return apply(row, at: key) }
                if let key { undecodable.insert(key) }
                skipped.append(entry.key)
            } then: {
                completion(.success(skipped))
            }
        }
    }

    package func start() {
        for account in index.keys.sorted() { accountChanged(account) }
    }

    package func accountChanged(_ account: AccountID) {
        for key in keys(of: account) { onAccountChange(key) }
    }

    package func inventory(of account: AccountID) -> [String: Int] {
        [Record.pluralName: index[account]?.values.reduce(0) { $0 + $1.count } ?? 0]
    }

    package func quiesce(_ account: AccountID) -> () -> AccountActivity {
        var activity = AccountActivity.writing
        storage.changes.run(for: account.number) { end in end { activity = .idle } }
        return { activity }
    }

    package func remove(_ account: AccountID, completion: @escaping StoreCompletion<Void>) {
        storage.store.removeRows(of: account, under: prefix) { [self] result in
            guard case .success = result else { return completion(result) }
            undecodable = undecodable.filter { $0.account != account }
            storage.clock.inPieces(keys(of: account)[...], for: .account(account)) { [self] key in
                apply(nil, at: key)
            } then: {
                completion(result)
            }
        }
    }

    package func obstacle(toMoving account: AccountID) -> String? {
        undecodable.filter { $0.account == account }.map(\.text).min().map { MoveFault.undecodable($0).text }
    }

    package func addRequirements(of account: AccountID, to offer: inout MoveOffer) {
        if transfer == .servicePieces, index[account] != nil { offer.services[name] = format }
    }

    package func minimumFormat(of account: AccountID) -> UInt8 {
        keys(of: account).lazy.compactMap { self[$0]?.minimumLogFormat }.max() ?? 0
    }

    package func export(_ stage: ExportStage, in move: MoveContext) -> [ExportStep] {
        guard stage == .resources else { return [] }
        return ExportStep.batches(of: keys(of: move.account)) { [self] keys in
            var entries: [MoveEntry] = []
            for key in keys {
                guard let record = self[key] else { continue }
                guard let bytes = Self.encode(ResourceRow.object(of: record), secrets: { open($0, for: key) }) else {
                    return [.failure(MoveFault("the sealing key of this cell does not open the secret of \(key.text)"))]
                }
                entries.append(MoveEntry(key: key.text, value: bytes))
            }
            return ExportStep.pieces(of: entries) {
                transfer == .servicePieces ? .service(name: name, format: format, $0) : .configuration($0)
            }
        }
    }

    package func owns(_ piece: MovePiece) -> Bool {
        transfer == .configurationPieces && piece.hasRows(under: keyPrefixes)
    }

    package func adopt(_ piece: MovePiece, in move: MoveContext, completion: @escaping MoveCompletion<Void>) {
        // Decoding and applying a row may each compile its patterns, so both take turns.
        let owner: WorkOwner = .account(move.account)
        var writes: [PreparedWrite] = []
        var fault: MoveFault?
        storage.clock.inPieces(piece.rows[...], for: owner, of: .max) { [self] entry in
            guard fault == nil else { return }
            do throws(MoveFault) { writes.append(try adoption(of: entry, by: move.account)) } catch { fault = error }
        } then: { [storage] in
            if let fault { return completion(.failure(fault)) }
            storage.write(writes.map { PreparedWrite(change: $0.change, apply: {}) }) { result in
                if case .failure(let error) = result { return completion(.failure(MoveFault(error))) }
                storage.clock.inPieces(writes[...], for: owner, of: .max) {
                    $0.apply()
                } then: {
                    completion(.success(()))
                }
            }
        }
    }

    private func adoption(of entry: MoveEntry, by account: AccountID) throws(MoveFault) -> PreparedWrite {
        guard let key = ResourceKey(text: entry.key), key.kind == Record.kind, key.account == account,
            let object = ResourceRow<Record>.parse(entry.value)
        else { throw .unreadable(entry.key) }
        guard let bytes = Self.encode(object, secrets: { try? seal($0, for: key) }) else {
            throw MoveFault("the cell has no sealing key for the secret of \(entry.key)")
        }
        guard let row = ResourceRow<Record>(decoding: bytes) else { throw .unreadable(entry.key) }
        return write(row, bytes, at: key)
    }

    /// Encodes a record with its sealed fields converted; nil if a conversion fails.
    private static func encode(_ object: JSONObject, secrets convert: (String) -> String?) -> [UInt8]? {
        var object = object
        for field in Record.sealedFields {
            guard let text = object[field]?.string else { continue }
            guard let converted = convert(text) else { return nil }
            object[field] = .string(converted)
        }
        return JSONValue.object(object).bytes
    }
}
