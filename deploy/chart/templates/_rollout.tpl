{{/*
Fails an upgrade that would restart a ready pod while another pod is down, which costs a group of three replicas its majority.

With podManagementPolicy Parallel the StatefulSet controller goes from the highest ordinal to the lowest. It deletes a pod that is
out of date and waits until that pod is ready, but does not look at lower ordinals or at the PodDisruptionBudget. So the danger is
a pod that is down below a ready pod that is out of date. Other upgrades pass: one that leaves the pods as they are, one that
repairs a failed rollout, and one while no pod is ready.

The argument has the root context and the checksum of the new pod template.
*/}}
{{- define "runnel.checkRollout" }}
{{- $root := .root }}
{{- $name := include "runnel.name" $root }}
{{- $namespace := $root.Release.Namespace }}
{{- $set := lookup "apps/v1" "StatefulSet" $namespace $name }}
{{- if and $set (ne ($root.Values.updateStrategy | default "") "OnDelete") }}
{{- $changed := ne .checksum (dig "metadata" "annotations" "checksum/pod" "" $set) }}
{{- $down := list }}
{{- range $n := until (min $set.spec.replicas $root.Values.replicas | int) }}
{{- $podName := printf "%s-%d" $name $n }}
{{- $pod := lookup "v1" "Pod" $namespace $podName }}
{{- $ready := false }}
{{- range dig "status" "conditions" list $pod }}
{{- if and (eq .type "Ready") (eq .status "True") }}{{ $ready = true }}{{ end }}
{{- end }}
{{- $outdated := or $changed (ne (dig "metadata" "labels" "controller-revision-hash" "" $pod) (dig "status" "updateRevision" "" $set)) }}
{{- if or (not $ready) (dig "metadata" "deletionTimestamp" "" $pod) }}
{{- $down = append $down $podName }}
{{- else if and $down $outdated }}
{{- fail (printf "not ready: %s. This upgrade would also restart %s, and the cluster could lose quorum. Nothing was changed. Upgrade when all pods are ready, or set updateStrategy: OnDelete and delete the pods yourself, those that are not ready first." (join ", " $down) $podName) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
