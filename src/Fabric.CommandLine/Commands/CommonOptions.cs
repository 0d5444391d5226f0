using System.CommandLine;
using Fabric.CommandLine.Sources;
using Fabric.Messages;

namespace Fabric.CommandLine.Commands;

/// <summary>The options that every command takes.</summary>
public sealed class CommonOptions
{
    public const string SocketVariable = "FABRIC_ADMIN_SOCKET";

    public Option<string> AdminSocket { get; } = new("--admin-socket")
    {
        Description = $"The agent's admin socket; {SocketVariable} sets it too",
        HelpName = "PATH",
        Recursive = true,
        DefaultValueFactory = _ => Environment.GetEnvironmentVariable(SocketVariable) is { Length: > 0 } path
            ? path
            : AdminPaths.DefaultSocket,
    };

    public Option<string> Output { get; } = new("--output", "-o")
    {
        Description = "The output format. json is one document, or one line per event",
        HelpName = "table|json",
        Recursive = true,
        DefaultValueFactory = _ => "table",
    };

    public Option<bool> Verbose { get; } = new("--verbose", "-v")
    {
        Description = "Show more columns, and events with their ids and payload",
        Recursive = true,
    };

    /// <summary>A command that defines its own --node overrides this option.</summary>
    public Option<string?> Node { get; } = new("--node")
    {
        Description = "Query this node, through the agent at the admin socket",
        HelpName = "NAME",
        Recursive = true,
    };

    public Option<bool> AllNodes { get; } = new("--all-nodes")
    {
        Description = "Query all nodes, and report those that don't respond",
        Recursive = true,
    };

    /// <summary>The limits of a team (a namespace-scoped user); null if the output may show the whole cluster.</summary>
    public TeamScope? Team { get; init; }

    public CommonOptions() => Output.AcceptOnlyFromAmong("table", "json");

    public bool IsJson(ParseResult parsed) => parsed.GetValue(Output) == "json";

    /// <summary>The node names in a command's list option, or else the value of --node.</summary>
    public string[] GetNodeNames(ParseResult parsed, Option<string?> list) =>
    [
        .. (parsed.GetValue(list) ?? parsed.GetValue(Node) ?? "").Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)
            .Select(WithoutNodeKind),
    ];

    /// <param name="allowAllNodes">Whether the command supports --all-nodes.</param>
    /// <exception cref="CommandException">--node is not a valid node name, or --all-nodes is not allowed here.</exception>
    public AgentClient Connect(ParseResult parsed, bool allowAllNodes = false)
    {
        if (!allowAllNodes && parsed.GetValue(AllNodes))
            throw new CommandException(ExitCode.Usage, "this command queries one node: omit --all-nodes");
        var node = parsed.GetResult(Node) is null ? null : parsed.GetValue(Node);
        if (node is null)
            return new AgentClient(parsed.GetValue(AdminSocket)!);
        if (parsed.GetValue(AllNodes))
            throw new CommandException(ExitCode.Usage, "--node and --all-nodes exclude each other");
        return new AgentClient(parsed.GetValue(AdminSocket)!, ParseNode(node));
    }

    /// <exception cref="CommandException">--node is not a valid node name.</exception>
    public static NodeName ParseNode(string text) => WithoutNodeKind(text) is var name && NodeName.Validate(name) is { } fault
        ? throw new CommandException(ExitCode.Usage, $"--node {text}: {fault}")
        : new NodeName(name);

    /// <summary>The name of a node that is written as NAME or node/NAME.</summary>
    /// <exception cref="CommandException">The text names another kind of object.</exception>
    public static string WithoutNodeKind(string text) => !text.Contains('/', StringComparison.Ordinal) ? text
        : EndpointName.TryParse(text, "") is { Kind: EndpointKind.Node, Port: null } node ? node.Name
        : throw new CommandException(ExitCode.Usage, $"'{text}' is not a node: write NAME or node/NAME, with a name from fabric members");
}
