using System.Collections.Specialized;
using System.Globalization;
using System.Text.Json.Nodes;
using System.Web;
using Fabric.Lab;

namespace Fabric.Bench;

/// <summary>The requests of the real agents, from the API server's audit log.</summary>
internal sealed class AuditLog
{
    public const string Group = "agents";

    private readonly string _path;

    /// <summary>Takes effect with the API server's next start.</summary>
    public AuditLog(LabKubernetes cluster)
    {
        _path = Path.Combine(cluster.Folder, "audit.log");
        var policy = Path.Combine(cluster.Folder, "audit.yaml");
        File.WriteAllText(policy, $$"""
            apiVersion: audit.k8s.io/v1
            kind: Policy
            rules: [{level: Metadata, userGroups: [{{Group}}], omitStages: [ResponseStarted]}]
            """);
        cluster.Arguments = [$"--audit-policy-file={policy}", $"--audit-log-path={_path}"];
    }

    /// <summary>An agent's requests per second since a moment. An open watch counts once in its duration, which is longer than any measurement.</summary>
    public double RateOf(string agent, DateTimeOffset since)
    {
        var requests = Read().Where(r => r.User == agent).ToList();
        var (recent, watches) = (requests.Where(r => r.At >= since).ToList(), requests.Where(r => r is { IsOpen: true, WatchSeconds: > 0 }).ToList());
        var kinds = recent.CountBy(r => $"{r.Verb} {r.Resource}").Select(kind => $"{kind.Value} {kind.Key}");
        Results.Progress($"  {agent} has sent {string.Join(", ", kinds)}, and watches {string.Join(", ", watches.Select(w => w.Resource).Order())}");
        return recent.Count / (DateTimeOffset.UtcNow - since).TotalSeconds + watches.Sum(w => 1.0 / w.WatchSeconds);
    }

    /// <summary>How often an agent has begun to list all pods since a moment. A request for one pod only asks for their number.</summary>
    public int ListsOfAllPods(string agent, DateTimeOffset since) => Read().Count(r => r.User == agent && r.At >= since
        && r is { Verb: "list", Resource: "pods" } && r.Query["continue"] is null && r.Query["fieldSelector"] is null && r.Query["limit"] != "1");

    /// <summary>Whether any agent has asked for a further page of a list since a moment.</summary>
    public bool HasListedSince(DateTimeOffset since) => Read().Any(r => r.At >= since && r.Query["continue"] is not null);

    private IEnumerable<Request> Read() =>
        from entry in File.ReadAllText(_path).Split('\n').SkipLast(1).Select(line => JsonNode.Parse(line)!)
        group entry by (string?)entry["auditID"] into stages
        let first = stages.First()
        select new Request((string)first["user"]!["username"]!, (string)first["verb"]!, (string?)first["objectRef"]?["resource"] ?? "",
            HttpUtility.ParseQueryString(((string)first["requestURI"]!).Split('?')[^1]), (DateTimeOffset)first["requestReceivedTimestamp"]!, stages.Count() == 1);

    private sealed record Request(string User, string Verb, string Resource, NameValueCollection Query, DateTimeOffset At, bool IsOpen)
    {
        public int WatchSeconds => int.Parse(Query["timeoutSeconds"] ?? "0", CultureInfo.InvariantCulture);
    }
}
