namespace Fabric.Agent.Base;

/// <summary>A directory or socket of the host that a feature uses. The agent restarts if its container's mount of it goes stale.</summary>
public sealed record WatchedPath(string Path);
