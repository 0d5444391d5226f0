using Fabric.CommandLine;
using Fabric.CommandLine.Sources;
using Fabric.Policy;
using Fabric.Ui.Journals;

namespace Fabric.Ui.Policies;

/// <summary>Finds the connections that policies would deny if they were applied.</summary>
internal interface IPolicyDryRun
{
    /// <param name="ns">The default namespace for policies without one.</param>
    /// <exception cref="CommandException">No agent is available, or the policies are invalid.</exception>
    Task<PolicyTestResult> TestAsync(PolicyFiles policies, string ns, CancellationToken cancellationToken);
}

/// <summary>Requests the dry run from the agent, as <c>fabric policy test</c> does.</summary>
internal sealed class PolicyDryRun(JournalSource journals) : IPolicyDryRun
{
    public async Task<PolicyTestResult> TestAsync(PolicyFiles policies, string ns, CancellationToken cancellationToken)
    {
        if (journals.AdminSocket is not { } socket)
        {
            throw new CommandException(ExitCode.Unreachable, "The file is valid. A dry run needs agents, but this web UI only reads journal "
                + "files: open it on a node, or run fabric policy test there.");
        }
        using var agent = new AgentClient(socket);
        return (await PolicyTestRequest.SendAsync(agent, policies, [], ns, cancellationToken)).Answer;
    }
}
