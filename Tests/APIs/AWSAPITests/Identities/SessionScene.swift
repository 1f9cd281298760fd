import AWSWire
import Authorization
import EventModel
import MemoryNode
import MemoryPorts
import Router
import SansIO
import Sessions
import SigV4
import Testing

/// The role `team/admin`, which may do everything and trusts its account.
final class SessionScene {
    let base: DenyScene
    var api: APIScene { base.api }

    init(_ region: String = "us-east-1") { base = DenyScene(region) }

    func assume(_ fields: String = "") -> JSONObject {
        base.root("sts:AssumeRole", "'RoleArn':'\(base.role)','RoleSessionName':'job'\(fields)")["Credentials"]?.object
            ?? [:]
    }

    /// Calls an operation of `events` with a session.
    func call(_ credentials: JSONObject, _ operation: String = "ListEventBuses", _ input: String = "{}")
        -> APIScene.Answer
    {
        var signer = SigV4Signer(
            accessKeyID: credentials["AccessKeyId"]?.string ?? "",
            secret: credentials["SecretAccessKey"]?.string ?? "",
            sessionToken: credentials["SessionToken"]?.string,
            region: api.region,
            service: "events"
        )
        var request = api.plain("AWSEvents.\(operation)", input)
        signer.sign(&request, at: api.shard.now, digest: WeakDigest())
        return api.call(request)
    }
}

extension [UInt8] {
    /// A copy with a few bytes changed, inserted or removed.
    func mutated(using random: inout SeededGenerator) -> [UInt8] {
        var bytes = self
        for _ in 0...Int.random(in: 0...2, using: &random) {
            let (place, byte) = (
                Int.random(in: bytes.indices, using: &random), UInt8.random(in: 0...255, using: &random)
            )
            switch Int.random(in: 0...3, using: &random) {
            case 0: bytes.remove(at: place)
            case 1: bytes.insert(byte, at: place)
            case 2: bytes[place] = byte
            default: bytes[place] ^= 1 << (byte % 8)
            }
        }
        return bytes
    }
}
