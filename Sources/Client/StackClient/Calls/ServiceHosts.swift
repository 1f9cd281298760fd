import EventModel
import StackCalls

/// Where the services are.
package enum ServiceHosts: Equatable, Sendable {
    /// One address has all of them.
    case endpoint(String)
    /// Each has a host of AWS.
    case aws

    func url(of service: StackService, in region: String) -> String {
        if case .endpoint(let url) = self { return url }
        let partition: String = ARN.partition(of: region)
        let domain: String = partition == "aws-cn" ? "amazonaws.com.cn" : "amazonaws.com"
        guard service == .iam else { return "https://\(service.rawValue).\(region).\(domain)" }
        switch partition {
        case "aws-cn": return "https://iam.cn-north-1.\(domain)"
        case "aws-us-gov": return "https://iam.us-gov.\(domain)"
        default: return "https://iam.\(domain)"
        }
    }

    /// AWS has one IAM for each partition, which accepts only signatures for its own region.
    func signingRegion(of service: StackService, in region: String) -> String {
        guard self == .aws, service == .iam else { return region }
        switch ARN.partition(of: region) {
        case "aws-cn": return "cn-north-1"
        case "aws-us-gov": return "us-gov-west-1"
        default: return "us-east-1"
        }
    }

    /// Whether the names of the hosts are known for a region. Its text becomes part of them, so it must be a plain name.
    func serves(_ region: String) -> Bool {
        let isName: Bool = region.utf8.allSatisfy { "abcdefghijklmnopqrstuvwxyz0123456789-".utf8.contains($0) }
        guard isName, !region.isEmpty else { return false }
        return self != .aws || ["aws", "aws-cn", "aws-us-gov"].contains(ARN.partition(of: region))
    }
}
