/// The ports of a cell in a group: a block of ten, counted from the peer port of the first cell.
package struct GroupPorts: Equatable, Sendable {
    package let peers: UInt16
    package var gossip: UInt16 { peers + 1 }
    /// The API port that no other cell shares.
    package var api: UInt16 { peers + 2 }
    package var admin: UInt16 { peers + 3 }
    package var monitoring: UInt16 { peers + 4 }

    /// The first cell keeps its other ports, and takes only ``api`` from its block.
    package init(of cell: String, first: String, firstPeerPort: Int) throws(JoinFailure) {
        guard let place = ([first] + GroupNames.further(than: first)).firstIndex(of: cell) else {
            throw JoinFailure("\(cell) is no name for a cell in the group of \(first)")
        }
        let start: Int = firstPeerPort + 10 * place
        guard firstPeerPort > 0, start + 4 <= UInt16.max else {
            throw JoinFailure("the ports of cell \(cell) begin at \(start), which leaves too few below 65536")
        }
        peers = UInt16(start)
    }
}
