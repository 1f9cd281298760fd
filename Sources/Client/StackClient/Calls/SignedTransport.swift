import ClientCredentials
import ClientSettings
import SansIO
import StackCalls

/// Sends the calls of one region with the user's credentials, on connections that it keeps.
final class SignedTransport: CallTransport {
    private let client: BlockingClient
    private let credentials: RenewingCredentials
    private let hosts: ServiceHosts
    private let region: String
    private var signers: [StackService: ClientSigner] = [:]

    init(client: BlockingClient, credentials: RenewingCredentials, hosts: ServiceHosts, region: String) {
        self.client = client
        self.credentials = credentials
        self.hosts = hosts
        self.region = region
    }

    func endpoint(of service: StackService) -> String { hosts.url(of: service, in: region) }

    func send(_ request: HTTPClientRequest, to service: StackService) throws(CallFailure) -> HTTPResponse {
        guard hosts != .aws || service != .eventsV2 else {
            throw CallFailure(.refused, "This command reaches retained buses only on Busbar, and not on AWS.")
        }
        credentials.renewIfDue()
        let key: ClientKey
        do { key = try credentials.current.get() } catch {
            // Without a code, it would count as the denial of this one call.
            throw CallFailure(.denied, code: "NoCredentials", error.description)
        }
        var signed: HTTPClientRequest = request
        var signer: ClientSigner =
            signers[service]
            ?? ClientSigner(region: hosts.signingRegion(of: service, in: region), service: service.signingName)
        signer.sign(&signed, with: key, at: .system)
        signers[service] = signer
        // The code of a function may take minutes on a slow link.
        let timeout: Duration = .seconds(60 + request.content.count / 100_000)
        do {
            let response: HTTPResponse = try client.send(signed, timeout: timeout)
            if response.status == 403 { credentials.noteRefusal() }
            return response
        } catch {
            let failure: HTTPClientFailure? = error as? HTTPClientFailure
            let text: String = "no response from \(request.authority) (\(error))"
            throw CallFailure(failure?.mayHaveArrived == false ? .refused : .uncertain, text)
        }
    }
}
