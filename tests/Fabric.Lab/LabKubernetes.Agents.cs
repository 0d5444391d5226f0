using System.Text.Json.Nodes;

namespace Fabric.Lab;

/// <summary>Agents that run outside a pod, with the identity that they have in one.</summary>
public sealed partial class LabKubernetes
{
    private const string AgentUser = "lab-agent";

    private const string AuditPolicy = $$"""
        {"apiVersion": "audit.k8s.io/v1", "kind": "Policy", "omitStages": ["RequestReceived"],
         "rules": [{"level": "Metadata", "users": ["{{AgentUser}}"], "verbs": ["create", "update", "patch", "delete"]}]}
        """;

    private readonly string _auditLog;
    private (string Certificate, string Key)? _agentCertificate;

    /// <summary>The path of a kubeconfig for the service account fabric-node, as bound to a pod of that node.</summary>
    /// <remarks>It impersonates the account, because a bound token would need a Pod object, and tests count and delete those.</remarks>
    public string AgentKubeconfig(string node)
    {
        var (certificate, key) = _agentCertificate ??= _authority.Issue(AgentUser, "system:masters");
        return WriteKubeconfig($"agent-{node}", $$$"""
            {"client-certificate": "{{{certificate}}}", "client-key": "{{{key}}}", "as": "system:serviceaccount:fabric-system:fabric-node",
             "as-user-extra": {"authentication.kubernetes.io/node-name": ["{{{node}}}"]}}
            """);
    }

    /// <summary>The writes with an <see cref="AgentKubeconfig"/> that an admission policy has refused so far.</summary>
    public IEnumerable<string> RefusedAgentWrites() =>
        // The server may be writing the last line.
        from line in File.Exists(_auditLog) ? File.ReadAllText(_auditLog).Split('\n').SkipLast(1) : []
        where line.Contains("ValidatingAdmissionPolicy", StringComparison.Ordinal)
        let entry = JsonNode.Parse(line)!
        let message = $"{entry["responseStatus"]?["message"]}"
        // A server that has just started refuses all that a policy with parameters covers.
        where !message.Contains("not yet synced", StringComparison.Ordinal)
        select $"{entry["verb"]} {entry["requestURI"]}: {message}";

    private string[] AuditArguments()
    {
        var policy = Path.Combine(Folder, "audit-policy.json");
        File.WriteAllText(policy, AuditPolicy);
        return [$"--audit-policy-file={policy}", $"--audit-log-path={_auditLog}"];
    }
}
