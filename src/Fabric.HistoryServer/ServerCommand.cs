using System.CommandLine;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Fabric.Actors;
using Fabric.Archive;
using Fabric.CommandLine;
using Fabric.CommandLine.Output;
using Fabric.Kubernetes;
using Fabric.Messages;
using Microsoft.Extensions.Hosting;

namespace Fabric.HistoryServer;

/// <summary>The command line of <c>fabric-history</c>.</summary>
internal sealed class ServerCommand
{
    private const string Description = """
        Keeps the journals and flow records of all nodes, also after the nodes are gone. Agents upload to it with --history-server.

        Examples:
          fabric-history --storage /var/lib/fabric-history --retention 90d --size 50GiB
          AWS_ACCESS_KEY_ID=… AWS_SECRET_ACCESS_KEY=… fabric-history --storage s3://history/prod --s3-endpoint https://s3.example.org
        """;

    private readonly Option<string> _storage = StringOption("--storage", "DIR|s3://BUCKET[/PREFIX]", "Where the history is kept", "/var/lib/fabric-history");
    private readonly Option<string> _s3Endpoint = StringOption("--s3-endpoint", "URL", "The URL of an S3-compatible server; empty for AWS", "");
    private readonly Option<string> _stsEndpoint =
        StringOption("--sts-endpoint", "URL", "Where the token of AWS_WEB_IDENTITY_TOKEN_FILE is exchanged for keys; empty for AWS", "");
    private readonly Option<string> _region = StringOption("--s3-region", "NAME", "The region of the bucket", "us-east-1");
    private readonly Option<string> _retention = StringOption("--retention", "TIME", "How long the history is kept", "30d");
    private readonly Option<string> _size = StringOption("--size", "SIZE", "The size above which the oldest hours are deleted early", "16GiB");
    private readonly Option<string> _tls = StringOption("--tls-dir", "DIR", "The folder with ca.crt, tls.crt and tls.key", "/etc/fabric-history-server");
    private readonly Option<string> _address = StringOption("--address", "[IP]:PORT", "Where the agents connect", $":{ArchiveRoutes.DefaultPort}");
    private readonly Option<string> _metrics =
        StringOption("--metrics-address", "[IP]:PORT", "Serves /metrics and /healthz", $":{ArchiveRoutes.DefaultPort + 1}");
    private readonly Option<string> _kubernetes = StringOption("--kubernetes", "off|in-cluster|KUBECONFIG", "The cluster of the agents and users", "off");
    private readonly Option<string> _verifyNodes = Switch("--verify-nodes", "With --kubernetes: an agent may upload and read only its own node's history", "off");
    private readonly Option<string> _createCertificates =
        Switch("--create-certificates", "With --kubernetes: fill and renew the Secrets with the certificates", "off");
    private readonly Option<string> _questions = Switch("--questions", "With --kubernetes: answer the queries that RBAC allows", "on");
    private readonly Option<string> _api = StringOption("--api-address", "[IP]:PORT", "Where the API server sends users' requests", $":{HistoryApi.Port}");
    private readonly Option<string> _agent = StringOption("--agent", "IP", "The node whose agent gets users' queries first", "127.0.0.1");
    private readonly Option<string> _agentPort =
        StringOption("--agent-port", "PORT", "The port of the agents' --history-query-address", $"{HistoryApi.AgentPort}");
    private readonly Option<string> _queryRange = StringOption("--question-range", "TIME", "The longest time range of a namespace-scoped query", "7d");
    private readonly Option<string> _queryRate =
        StringOption("--questions-per-minute", "N", "The rate limit for each user's namespace-scoped queries", "60");
    private readonly Option<string> _parallelQueries =
        StringOption("--parallel-questions", "N", "The maximum number of concurrent namespace-scoped queries", "8");

    public async Task<int> RunAsync(string[] args)
    {
        var reindex = new Command("reindex", "Rebuilds the index of pods and addresses from the segments. The server may run meanwhile.");
        var root = new RootCommand(Description)
        {
            _storage, _s3Endpoint, _stsEndpoint, _region, _retention, _size, _tls, _address, _metrics,
            _kubernetes, _verifyNodes, _createCertificates, _questions, _api, _agent, _agentPort, _queryRange, _queryRate, _parallelQueries, reindex,
        };
        _storage.Recursive = _s3Endpoint.Recursive = _stsEndpoint.Recursive = _region.Recursive = true;
        root.SetAction(ServeAsync);
        reindex.SetAction(ReindexAsync);
        try
        {
            return await root.Parse(args).InvokeAsync(new InvocationConfiguration { EnableDefaultExceptionHandler = false, ProcessTerminationTimeout = null });
        }
        catch (Exception e) when (e is CommandException or ArchiveException or IOException or SocketException or KubernetesException)
        {
            TextOutput.Stderr.WriteLine($"fabric-history: {e.Message}");
            return (e as CommandException)?.ExitCode ?? ExitCode.Failure;
        }
    }

    private static Option<string> StringOption(string name, string helpName, string description, string defaultValue) =>
        new(name) { HelpName = helpName, Description = description, DefaultValueFactory = _ => defaultValue };

    private static CommandException InvalidOption(ParseResult parsed, Option<string> option, string expected) =>
        new(ExitCode.Usage, $"{option.Name} '{parsed.GetValue(option)}' must be {expected}");

    private static IPEndPoint ParseAddress(ParseResult parsed, Option<string> option)
    {
        var (text, anyAddress) = (parsed.GetRequiredValue(option), Socket.OSSupportsIPv6 ? "[::]" : "0.0.0.0");
        return IPEndPoint.TryParse(text.StartsWith(':') ? anyAddress + text : text, out var address) && address.Port > 0
            ? address
            : throw InvalidOption(parsed, option, "IP:PORT, [IPv6]:PORT or :PORT");
    }

    private static int ParseNumber(ParseResult parsed, Option<string> option) =>
        ushort.TryParse(parsed.GetValue(option), CultureInfo.InvariantCulture, out var number) && number > 0
            ? number
            : throw InvalidOption(parsed, option, $"a number from 1 to {ushort.MaxValue}");

    private static Option<string> Switch(string name, string description, string defaultValue) =>
        StringOption(name, "on|off", description, defaultValue).AcceptOnlyFromAmong("on", "off");

    /// <returns>Null if the option is empty.</returns>
    private static Uri? ParseUrl(ParseResult parsed, Option<string> option)
    {
        // The message doesn't repeat the URL, which may have a password.
        return parsed.GetRequiredValue(option) is not { Length: > 0 } text ? null
            : Uri.TryCreate(text, UriKind.Absolute, out var url) && url is { Scheme: "http" or "https", UserInfo: "" } ? url
            : throw new CommandException(ExitCode.Usage, $"{option.Name} must be an http or https URL, without credentials");
    }

    private async Task ServeAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        if (!Retention.TryParseAge(parsed.GetRequiredValue(_retention), out var age) || age < TimeSpan.FromHours(1) || age > TimeSpan.FromDays(3650))
            throw InvalidOption(parsed, _retention, $"{Retention.AgeRule}, from an hour to ten years");
        if (!Retention.TryParseSize(parsed.GetRequiredValue(_size), out var size) || size < 1 << 20)
            throw InvalidOption(parsed, _size, $"{Retention.SizeRule}, and at least 1MiB");
        var cluster = parsed.GetRequiredValue(_kubernetes) switch
        {
            "off" or "" => null,
            "in-cluster" => new KubernetesTarget(),
            var kubeconfig => new KubernetesTarget(Kubeconfig: Path.GetFullPath(kubeconfig)),
        };
        if (cluster is null && Array.Find([_verifyNodes, _createCertificates], IsOn) is { } needsCluster)
            throw new CommandException(ExitCode.Usage, $"{needsCluster.Name} needs {_kubernetes.Name}");
        var options = new ServerOptions(ParseAddress(parsed, _address), ParseAddress(parsed, _metrics), parsed.GetRequiredValue(_tls), new Retention(age, size),
            cluster is not null && IsOn(_questions) ? ParseUserOptions(parsed) : null)
        {
            VerifiesNodes = IsOn(_verifyNodes), CreatesCertificates = IsOn(_createCertificates),
        };
        using var store = OpenStore(parsed);
        await using var api = cluster is null ? null : KubernetesApi.Open(cluster, TimeProvider.System);
        await using var server = ServerHost.Build(options, store, api, TimeProvider.System);
        await server.StartAsync(cancellationToken);
        TextOutput.Stdout.WriteLine(
            $"fabric-history {BuildVersion.Text} listens on {options.Address}, and keeps the history in {parsed.GetValue(_storage)}");
        await server.WaitForShutdownAsync(cancellationToken);

        bool IsOn(Option<string> option) => parsed.GetValue(option) == "on";
    }

    private UserApiOptions ParseUserOptions(ParseResult parsed)
    {
        if (!Retention.TryParseAge(parsed.GetRequiredValue(_queryRange), out var range) || range < TimeSpan.FromHours(1) || range > TimeSpan.FromDays(3650))
            throw InvalidOption(parsed, _queryRange, $"{Retention.AgeRule}, from an hour to ten years");
        var agent = IPAddress.TryParse(parsed.GetValue(_agent), out var address) ? address : throw InvalidOption(parsed, _agent, "an IP address");
        return new UserApiOptions(ParseAddress(parsed, _api),
            new IPEndPoint(agent, ParseNumber(parsed, _agentPort)), Path.Combine(Path.GetDirectoryName(Environment.ProcessPath)!, "fabric"),
            new QueryLimits(range, ParseNumber(parsed, _queryRate), ParseNumber(parsed, _parallelQueries)));
    }

    private async Task ReindexAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        using var store = OpenStore(parsed);
        using var catalog = new SegmentCatalog(store, TimeProvider.System);
        await new NodeIndex(store).RebuildAsync(catalog, hour => TextOutput.Stdout.WriteLine($"indexed {SegmentId.FolderOf(hour)}"), cancellationToken);
    }

    private IObjectStore OpenStore(ParseResult parsed)
    {
        var (text, region) = (parsed.GetRequiredValue(_storage), parsed.GetRequiredValue(_region));
        if (text.Length > 0 && !text.Contains("://", StringComparison.Ordinal))
            return new VolumeStore(Path.GetFullPath(text));
        // The message doesn't repeat the URL, which may have a password.
        if (!Uri.TryCreate(text, UriKind.Absolute, out var location) || location is not { Scheme: "s3", Host.Length: > 0, UserInfo: "", Query: "" })
            throw new CommandException(ExitCode.Usage, $"{_storage.Name} must be a folder or s3://BUCKET[/PREFIX], without credentials");
        return new S3Store(location, ParseUrl(parsed, _s3Endpoint), region, S3Credentials.FromEnvironment(ParseUrl(parsed, _stsEndpoint), region));
    }
}
