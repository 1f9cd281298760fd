import PeerProtocol
import ServiceKit

extension ServiceList {
    /// The service that can adopt pieces with this name and format.
    func service(_ name: String, reading format: UInt8) -> Result<any DurableService, MoveFault> {
        guard let service = self[name] else {
            return .failure(MoveFault("the cell lacks the service \(name), which the account uses. Upgrade it first"))
        }
        guard format <= service.format else {
            let text = "the cell reads format \(service.format) of the service \(name), not \(format)"
            return .failure(MoveFault("\(text). Upgrade it first"))
        }
        return .success(service)
    }

    /// Gives a piece to the services that own it.
    func adopt(_ piece: MovePiece, in move: MoveContext, completion: @escaping MoveCompletion<Void>) {
        switch piece {
        case .service(let name, let format, let rows):
            move.totals.services[name, default: 0] += UInt64(rows.count)
            switch service(name, reading: format) {
            case .success(let service): service.adopt(piece, in: move, completion: completion)
            case .failure(let fault): completion(.failure(fault))
            }
        case .configuration(let rows):
            // A piece may have rows of several services. Their order matters.
            var runs: [(service: any DurableService, rows: [MoveEntry])] = []
            for row in rows {
                guard let service = all.first(where: { $0.owns(.configuration([row])) }) else {
                    return completion(.failure(.unreadable(row.key)))
                }
                if runs.last?.service !== service { runs.append((service, [])) }
                runs[runs.count - 1].rows.append(row)
            }
            runs[...].forEachInTurn(
                { $0.service.adopt(.configuration($0.rows), in: move, completion: $1) },
                completion: completion
            )
        default:
            guard let service = all.first(where: { $0.owns(piece) }) else { return completion(.failure(.unreadable())) }
            service.adopt(piece, in: move, completion: completion)
        }
    }
}
