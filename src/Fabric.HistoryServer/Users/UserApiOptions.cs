using System.Net;

namespace Fabric.HistoryServer;

/// <summary>The settings for serving users' queries through the Kubernetes API server.</summary>
/// <param name="Address">The listen address that the API server connects to.</param>
/// <param name="Agent">The agent to ask first. The others have the same port.</param>
/// <param name="CliPath">The path of the command <c>fabric</c>.</param>
internal sealed record UserApiOptions(IPEndPoint Address, IPEndPoint Agent, string CliPath, QueryLimits Limits);

/// <param name="MaxPerMinute">The maximum number of queries per user and minute.</param>
/// <param name="MaxConcurrent">The maximum number of concurrent queries of all users.</param>
internal sealed record QueryLimits(TimeSpan MaxRange, int MaxPerMinute, int MaxConcurrent);
