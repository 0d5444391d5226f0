using System.Net;
using Fabric.Kubernetes;

namespace Fabric.HistoryServer;

/// <summary>How the server answers the users of a Kubernetes cluster.</summary>
/// <param name="Address">Where the API server connects.</param>
/// <param name="Agent">The agent to ask first. The others have the same port.</param>
/// <param name="Program">The path of the command <c>fabric</c>.</param>
internal sealed record UserOptions(KubernetesTarget Kubernetes, IPEndPoint Address, IPEndPoint Agent, string Program, QuestionLimits Limits);

/// <param name="PerMinute">For each user.</param>
/// <param name="Parallel">For all users together.</param>
internal sealed record QuestionLimits(TimeSpan Range, int PerMinute, int Parallel);
