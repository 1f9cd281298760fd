import EventModel
import SansIO
import ServiceKit
import WebhookSources
import Webhooks

struct SourceKind: PieceKind {
    let service: String = "sources"
    let part: ManagedPart = .sources

    func creation(of piece: Piece, at site: EdgeSite) -> Timestamp? { site.sources.table[key(piece, site)]?.created }

    func steps(to wanted: WantedPiece, from former: Claims, at site: EdgeSite) -> [Step] {
        let (key, fields) = (key(wanted.piece, site), wanted.fields)
        // No operation changes the kind. Replacing the source would forget its delivery ids, so CreateSource gets to refuse.
        guard let source = site.sources.table[key], source.definition.kind.rawValue == fields["Kind"]?.string else {
            return [Step("CreateSource", fields)]
        }
        let (name, secret) = (JSONValue.string(key.name), fields["Secret"]?.string ?? "")
        let (present, settings) = (source.definition.settings, fields["Settings"]?.object ?? [:])
        let bus = fields["EventBusName"]?.string ?? "default"
        let resets = present.members.filter { settings[$0.key] == nil }.map { JSONValue.string($0.key) }
        let update: JSONObject = [
            "Name": name, "EventBusName": .string(bus), "Settings": .object(settings), "ResetSettings": .array(resets),
        ]
        let isEqual = source.bus == bus && isSame(JSONValue.object(present).text, JSONValue.object(settings).text)
        let rotation = Step("RotateSourceSecret", ["Name": name, "Secret": .string(secret)])
        return (site.sources.hasSecret(secret, at: key) ? [] : [rotation])
            + (isEqual ? [] : [Step("UpdateSource", update)])
    }

    func deletion(of piece: Piece) -> Step { Step("DeleteSource", ["Name": .string(piece.name)]) }

    private func key(_ piece: Piece, _ site: EdgeSite) -> ResourceKey {
        site.sources.table.key(piece.name, of: piece.account, region: piece.region)
    }
}
